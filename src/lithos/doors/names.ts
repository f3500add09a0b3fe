// The names by which containers reach processes, and the addresses of these names.
import { createHash } from 'node:crypto';
import { groupBy } from '../../base/group-by.ts';
import { ownNames } from '../config/hostname.ts';
import type { DoorTable } from './api.ts';
import { addressAt, addressCount, type Lease } from './lease.ts';

/** By `SANDBOX/NAME`. */
export type NameAddresses = Readonly<Record<string, string>>;

/** An entry of hosts(5). */
export interface HostsEntry {
  readonly address: string;
  readonly names: readonly string[];
  /** Absent: the container may use all ports. */
  readonly ports?: readonly number[];
}

/** A container of the same sandbox, on any host. */
export interface SiblingName {
  readonly container: string;
  readonly address: string;
  /** Null: the table does not know the container, as for a job. */
  readonly hostname: string | null;
}

/** The processes that each container may connect to, as `SANDBOX/NAME`. */
export type Reach = ReadonlyMap<Lease, readonly string[]>;

export function reachOf(leases: readonly Lease[], table: DoorTable | null): Reach {
  const processes = groupBy(table?.names ?? [], ({ sandbox }) => sandbox);
  return new Map(
    leases.map((lease) => {
      const own = (processes.get(lease.sandbox) ?? []).map(({ sandbox, name }) => `${sandbox}/${name}`);
      return [lease, [...new Set([...own, ...lease.wish.doors])]];
    }),
  );
}

/**
 * A name keeps its address, because programs such as nginx look it up only once. A new address follows from the name, so
 * that a process which is removed and added again usually gets the same one.
 */
export function placeNames(before: NameAddresses, reach: Reach): NameAddresses {
  const wanted = new Set([...reach.values()].flat());
  const taken = new Set([...[...reach.keys()].map(({ address }) => address), ...Object.values(before)]);
  const placed = Object.fromEntries(Object.entries(before).filter(([key]) => wanted.has(key)));
  for (const key of wanted) {
    const address = placed[key] ?? freeAddress(key, taken);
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

/** By the name of the container. New names come last, so that a program which is reading the file misses no other. */
export function hostsEntries(
  reach: Reach,
  addresses: NameAddresses,
  siblings?: ReadonlyMap<string, readonly SiblingName[]>,
): ReadonlyMap<string, readonly HostsEntry[]> {
  const ranks = new Map(Object.keys(addresses).map((key, index) => [key, index]));
  return new Map(
    [...reach].map(([lease, keys]) => {
      const entries = [
        ...ownEntries(lease),
        ...keys
          .toSorted((a, b) => (ranks.get(a) ?? 0) - (ranks.get(b) ?? 0))
          .flatMap((key) => (addresses[key] === undefined ? [] : entriesOf(key, addresses[key], lease))),
      ];
      return [lease.name, [...entries, ...siblingEntries(siblings?.get(lease.sandbox) ?? [], lease, entries)]];
    }),
  );
}

/** The host names of instances, also up to their first dot. The file of a container already has its own full name. */
function siblingEntries(
  all: readonly SiblingName[],
  { name }: Lease,
  others: readonly HostsEntry[],
): readonly HostsEntry[] {
  const own = all.find(({ container }) => container === name)?.hostname;
  const taken = new Set(others.flatMap(({ names }) => names));
  return all.flatMap(({ container, address, hostname }) => {
    if (hostname === null || (hostname === own && container !== name)) return [];
    const names = ownNames(hostname).filter((each) => each !== own && !taken.has(each));
    return names.length === 0 ? [] : { address, names };
  });
}

/** A program may bind to its own name, or check itself by it before it is ready. */
function ownEntries(lease: Lease): readonly HostsEntry[] {
  const { ownName } = lease.wish;
  return ownName === undefined ? [] : lineEach(lease.address, [ownName, ...aliasesOf(ownName, lease)]);
}

/** `app@billing/api` is `api.billing`, and within its own sandbox also `api` and each of its aliases. */
function entriesOf(key: string, address: string, lease: Lease): readonly HostsEntry[] {
  const [sandbox = '', name = ''] = key.split('/');
  const full = `${name}.${sandbox.replace(/^.*@/, '')}`;
  const ports = sandbox === lease.sandbox ? undefined : lease.wish.ports?.[key];
  if (sandbox !== lease.sandbox || name === lease.wish.ownName)
    return [{ address, names: [full], ...(ports && { ports }) }];
  const names = name === 'localhost' ? [full] : [name, full];
  return [
    { address, names },
    ...lineEach(
      address,
      aliasesOf(name, lease).filter((alias) => !names.includes(alias)),
    ),
  ];
}

function aliasesOf(name: string, { wish: { aliases = {} } }: Lease): readonly string[] {
  return Object.hasOwn(aliases, name) ? (aliases[name] ?? []) : [];
}

/**
 * The first name of a line is the canonical one, which `hostname -f` prints, and musl ignores the end of a long line.
 * musl also compares the case, whereas clients that parse a URL convert the name to lower case.
 */
function lineEach(address: string, names: readonly string[]): readonly HostsEntry[] {
  const usable = names.filter((name) => name.toLowerCase() !== 'localhost');
  return [...groupBy(usable, (name) => name.toLowerCase())].map(([lower, written]) => ({
    address,
    names: [...new Set([...written, lower])],
  }));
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
