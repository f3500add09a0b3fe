// Finds where an authority looks for the record of a challenge, and waits until it can see the record there.
import { Resolver } from 'node:dns/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { joinAddr } from '../../../base/address.ts';
import { backoffMs } from '../../../base/backoff.ts';
import { formatDuration } from '../../../base/durations.ts';
import { possibleZones } from '../../ingress/dns/provider.ts';

export interface AwaitedRecord {
  readonly name: string;
  readonly value: string;
  /** IP:PORT. Empty: those of this host. */
  readonly resolvers: readonly string[];
  readonly signal: AbortSignal;
  readonly longestMs?: number;
}

const maxAliases = 8;
const none = (): readonly never[] => [];

function resolverAt(servers: readonly string[]): Resolver {
  const resolver = new Resolver({ timeout: 2_000, tries: 2 });
  if (servers.length > 0) resolver.setServers(servers);
  return resolver;
}

/** Follows aliases, with which a zone leaves its challenges to another one. */
export async function challengeName(domain: string, resolvers: readonly string[]): Promise<string> {
  const resolver = resolverAt(resolvers);
  const targetOf = async (name: string) => (await resolver.resolveCname(name).catch(none))[0]?.toLowerCase();
  const parent = domain.replace(/^\*\./, '');
  let name = `_acme-challenge.${parent}`;
  let target = await targetOf(name);
  // The alias of a wildcard is meant for visitors, and the new record hides it.
  if (target === undefined || target === (await targetOf(`_stellwerk-unused.${parent}`))) return name;
  for (let count = 0; target !== undefined; count++) {
    if (count === maxAliases) throw new Error(`the aliases (CNAME) of _acme-challenge.${parent} do not end`);
    [name, target] = [target, await targetOf(target)];
  }
  return name;
}

async function nameServersOf(name: string, resolver: Resolver): Promise<readonly string[]> {
  for (const zone of possibleZones(name)) {
    // A resolver would answer with the name servers of the target.
    if ((await resolver.resolveCname(zone).catch(none)).length > 0) continue;
    const servers = await resolver.resolveNs(zone).catch(none);
    if (servers.length > 0) return servers.toSorted();
  }
  return [];
}

/** One address is enough, because this host may have no route to the others. */
async function hasRecord(server: string, { name, value }: AwaitedRecord, resolver: Resolver): Promise<boolean> {
  const addresses = await Promise.all([resolver.resolve4(server).catch(none), resolver.resolve6(server).catch(none)]);
  const answers = await Promise.all(
    addresses.flat().map((ip) =>
      resolverAt([joinAddr(ip, 53)])
        .resolveTxt(name)
        .catch(none),
    ),
  );
  return answers.flat().some((parts) => parts.join('') === value);
}

/** Asks the name servers themselves, because a resolver may remember for long that the record did not exist. */
export async function awaitRecord(record: AwaitedRecord): Promise<void> {
  const { name, signal, longestMs = 300_000 } = record;
  const resolver = resolverAt(record.resolvers);
  const help = 'with split DNS or a firewall, give "stellwerk acme dns" --resolver or --propagation';
  const endMs = performance.now() + longestMs;
  let lacking = await nameServersOf(name, resolver);
  if (lacking.length === 0) throw new Error(`DNS names no name server for ${name}; ${help}`);
  for (let attempt = 1; ; attempt++) {
    const results = await Promise.all(lacking.map((server) => hasRecord(server, record, resolver)));
    lacking = lacking.filter((_, at) => !results[at]);
    if (lacking.length === 0) return;
    if (performance.now() >= endMs)
      throw new Error(`after ${formatDuration(longestMs)}, ${name} is not visible at ${lacking.join(', ')}; ${help}`);
    await sleep(backoffMs({ firstMs: 500, maxMs: 5_000 }, attempt), undefined, { signal });
  }
}
