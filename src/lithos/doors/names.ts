// The names by which containers reach processes, and the addresses of these names.
import { createHash } from 'node:crypto';
import type { DoorTable } from './api.ts';
import { addressAt, addressCount, type Lease } from './lease.ts';

/** By `SANDBOX/NAME`. */
export type NameAddresses = Readonly<Record<string, string>>;

/** An entry of hosts(5). */
export interface HostsEntry {
  readonly address: string;
  readonly names: readonly string[];
}

/** The processes that a container may connect to, as `SANDBOX/NAME`. */
export function reachedBy({ sandbox, wish }: Pick<Lease, 'sandbox' | 'wish'>, table: DoorTable | null): string[] {
  const own = (table?.names ?? []).filter((each) => each.sandbox === sandbox).map(({ name }) => `${sandbox}/${name}`);
  return [...new Set([...own, ...wish.doors])];
}

/**
 * A name keeps its address, because programs such as nginx look it up only once. A new address follows from the name, so
 * that a process which is removed and added again usually gets the same one.
 */
export function placeNames(before: NameAddresses, leases: readonly Lease[], table: DoorTable | null): NameAddresses {
  const taken = new Set([...leases.map(({ address }) => address), ...Object.values(before)]);
  const placed: Record<string, string> = {};
  for (const key of new Set(leases.flatMap((lease) => reachedBy(lease, table)))) {
    const address = before[key] ?? freeAddress(key, taken);
    if (address === null) continue;
    placed[key] = address;
    taken.add(address);
  }
  return placed;
}

function freeAddress(key: string, taken: ReadonlySet<string>): string | null {
  const start = createHash('sha256').update(key).digest().readUInt32BE();
  for (let step = 0; step < addressCount; step++) {
    const address = addressAt(start + step);
    if (!taken.has(address)) return address;
  }
  return null;
}

/** `app@billing/api` is `api.billing`, and within its own sandbox also `api`. */
export function hostsEntries(lease: Lease, table: DoorTable | null, addresses: NameAddresses): readonly HostsEntry[] {
  return reachedBy(lease, table).flatMap((key) => {
    const [address, [sandbox = '', name = '']] = [addresses[key], key.split('/')];
    const short = sandbox === lease.sandbox && name !== 'localhost' ? [name] : [];
    return address === undefined ? [] : { address, names: [...short, `${name}.${sandbox.replace(/^.*@/, '')}`] };
  });
}

/** Also removes the names from other lines. Resolvers return all matches, and a host can have the name of a process. */
export function withHostsEntries(text: string, entries: readonly HostsEntry[]): string {
  if (entries.length === 0) return text;
  const own = new Set(entries.flatMap(({ names }) => names.map((name) => name.toLowerCase())));
  const kept = text.split(/(?<=\n)/).map((line) => {
    const [address = '', ...names] = line.replace(/#.*/, '').trim().split(/\s+/);
    const others = names.filter((name) => !own.has(name.toLowerCase()));
    if (others.length === names.length) return line;
    return others.length === 0 ? '' : `${address} ${others.join(' ')}\n`;
  });
  return [...kept, ...entries.map(({ address, names }) => `${address} ${names.join(' ')}\n`)].join('');
}
