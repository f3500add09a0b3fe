// What all hosts know about certificates. Files with keys are named only by their digests.
import { hashText } from '../../base/canonical-json.ts';
import type { Json } from '../../base/json.ts';
import type { CertificateView } from '../model/api.ts';

/** The shared records of the cluster. */
export interface Records {
  all(kind: string): ReadonlyMap<string, Json>;
  set(changes: Readonly<Record<string, Json>>): Promise<unknown>;
  setWithoutMajority(changes: Readonly<Record<string, Json>>): Promise<unknown>;
  isComplete(kind: string): boolean;
  onChange(listener: () => void): () => void;
}

export type Issued = { readonly digest: string; readonly notBefore: number; readonly notAfter: number };

export type Entry = {
  readonly domain: string;
  readonly issued?: Issued;
  /** A host serves this file until it has that of `issued`. */
  readonly previous?: string;
  /** The wildcard whose certificate `issued` repeats. */
  readonly via?: string;
  readonly renewal?: Renewal;
  readonly order?: Order;
  readonly failure?: Failure;
  /** The latest validations since the last certificate, and how many of all began despite the self-check. */
  readonly attempts?: { readonly at: readonly number[]; readonly unconfirmed: number };
  /** From a Retry-After of this authority. */
  readonly limit?: { readonly authority: string; readonly until: number; readonly othersUntil: number };
  /** The id of the last request that has a result. */
  readonly answered?: string;
};

/** Any leader can continue it. */
export type Order = {
  readonly url: string;
  /** The digest of its key. */
  readonly key: string;
  readonly since?: number;
  /** The authority wants no poll before this time. */
  readonly resumeAt?: number;
  /** The self-check has not succeeded. */
  readonly isUnconfirmed?: boolean;
};

export type Failure = {
  /** Of the last order and of the self-check. */
  readonly text: string;
  readonly count: number;
  readonly retryAt: number;
  /** The part of `text` about the order. */
  readonly refusal?: string;
  /** When the self-checks began to fail. */
  readonly doubtSince?: number;
  /** See `settingsStamp`. */
  readonly settings?: string;
};

/** The authority's window, the time that was drawn from it, and when to ask again. */
export type Renewal = {
  readonly start?: number;
  readonly end?: number;
  readonly at?: number;
  readonly earliest?: number;
  readonly checkAt: number;
};

export type Source = CertificateView['source'];
/** By domain. */
export type Catalog = Readonly<Record<Source, ReadonlyMap<string, Entry>>>;

const kinds = { acme: 'acme-certificate', own: 'own-certificate' } as const;
/** Records are limited and a removed one still counts. Numbered records are reused, so domains cannot exhaust them. */
const maxOrdered = 1_000;

export function readCatalog(records: Records): Catalog {
  const byDomain = (source: Source): ReadonlyMap<string, Entry> =>
    new Map([...entriesOf(records, source).values()].map((entry) => [entry.domain, entry]));
  return { acme: byDomain('acme'), own: byDomain('own') };
}

/** False: records that this host cannot use now may name further files. */
export function isCatalogComplete(records: Records): boolean {
  return Object.values(kinds).every((kind) => records.isComplete(kind));
}

export function withIssued(domain: string, issued: Issued, before: Entry | undefined): Entry {
  return { domain, issued, ...(before?.issued === undefined ? {} : { previous: before.issued.digest }) };
}

export async function setOwn(records: Records, domain: string, entry: Entry | null): Promise<void> {
  await records.set({ [`${kinds.own}/${hashText(domain)}`]: entry });
}

/** Only the leader calls this. When all numbers are taken, it replaces the entry of a domain that is not in use. */
export async function setOrdered(records: Records, entry: Entry, inUse: readonly string[]): Promise<void> {
  const entries = entriesOf(records, 'acme');
  const name =
    [...entries].findLast(([, { domain }]) => domain === entry.domain)?.[0] ??
    Array.from({ length: maxOrdered }, (_, index) => String(index)).find((number) => !entries.has(number)) ??
    [...entries].find(([, { domain }]) => !inUse.includes(domain))?.[0];
  if (name === undefined) throw new Error(`a cluster can order certificates for at most ${maxOrdered} domains`);
  // An issued certificate must not be lost, because the authority limits how often it can be ordered.
  await records.setWithoutMajority({ [`${kinds.acme}/${name}`]: entry });
}

function entriesOf(records: Records, source: Source): ReadonlyMap<string, Entry> {
  return records.all(kinds[source]) as ReadonlyMap<string, Entry>;
}
