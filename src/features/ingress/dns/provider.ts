// The interface of DNS providers.

import type { Provider } from '../records.ts';
import type { Variables } from './credentials.ts';
import type { Change, DnsRecord } from './plan.ts';

export interface Zones {
  /** The A and AAAA records. Rejects if the name is an alias, or in no zone of the provider. */
  read(name: string): Promise<readonly DnsRecord[]>;
  /** Adds before it removes, so that the name always has an address. */
  write(name: string, change: Change): Promise<void>;
}

/** TXT records, for the challenges of certificates. Both calls can be repeated, and keep the other values of the name. */
export interface Texts {
  addText(name: string, value: string): Promise<void>;
  removeText(name: string, value: string): Promise<void>;
}

export type OpenProvider = (provider: Pick<Provider, 'code' | 'sealed'>) => Promise<Zones>;

export const requestMs = 10_000;

export function aliasError(name: string): Error {
  return new Error(`${name} is an alias (CNAME). Remove that record, or give the name to which it points`);
}

export function recordType(address: string): 'A' | 'AAAA' {
  return address.includes(':') ? 'AAAA' : 'A';
}

export function required(variables: Variables, name: string): string {
  const value = variables[name];
  if (!value) throw new Error(`the credentials lack ${name}`);
  return value;
}

/** The name and its parents, longest first. One of them is its zone. */
export function possibleZones(name: string): readonly string[] {
  const labels = name.replace(/^\*\./, '').split('.');
  return labels.map((_, at) => labels.slice(at).join('.'));
}
