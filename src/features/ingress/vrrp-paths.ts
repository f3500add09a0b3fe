// Tests whether VRRP passes between routers. Many firewalls of providers drop it, and have no rule that would admit it.
import { setTimeout as sleep } from 'node:timers/promises';
import type { VrrpProbe } from '../../lithos/floating/api.ts';
import type { RouterHost } from './routers.ts';

/** Returns how many packets that host has got from the peer. Null: it does not answer. */
export type AskProbe = (host: RouterHost, probe: VrrpProbe) => Promise<number | null>;

/** By hostnames. */
export interface BlockedPath {
  readonly from: string;
  readonly to: string;
}

/** One packet is sent before each of these pauses, until one has arrived. */
const pausesMs = [10, 100, 200, 400, 800];
/** So the requests grow with the number of routers, and not with its square. Each router tests the rest when it enters. */
const testedNeighbours = 4;

/** A path that cannot be tested does not count as blocked. */
async function isBlocked(ask: AskProbe, from: RouterHost, to: RouterHost): Promise<boolean> {
  const count = (): Promise<number | null> => ask(to, { own: to.address, peer: from.address, sends: false });
  const before = await count();
  if (before === null) return false;
  for (const pauseMs of pausesMs) {
    if ((await ask(from, { own: from.address, peer: to.address, sends: true })) === null) return false;
    await sleep(pauseMs);
    if ((await count()) !== before) return false;
  }
  return true;
}

/**
 * A firewall that tracks connections admits whatever looks like a reply, for minutes. So nothing is sent back on a
 * blocked path, and all tests of a pair must begin with the same host.
 */
export async function blockedBetween(
  ask: AskProbe,
  first: RouterHost,
  second: RouterHost,
): Promise<BlockedPath | null> {
  if (first.address === second.address) return null;
  if (await isBlocked(ask, first, second)) return { from: first.hostname, to: second.hostname };
  return (await isBlocked(ask, second, first)) ? { from: second.hostname, to: first.hostname } : null;
}

export async function blockedAmong(ask: AskProbe, routers: readonly RouterHost[]): Promise<readonly BlockedPath[]> {
  const sorted = routers.toSorted((one, other) => (one.id < other.id ? -1 : 1));
  const tests = sorted.flatMap((first, at) =>
    sorted.slice(at + 1, at + 1 + testedNeighbours).map((second) => blockedBetween(ask, first, second)),
  );
  return (await Promise.all(tests)).filter((path) => path !== null);
}

export function blockedText(paths: readonly BlockedPath[]): string {
  const named = paths.slice(0, 3).map(({ from, to }) => `from ${from} to ${to}`);
  const rest = paths.length > named.length ? `, and on ${paths.length - named.length} more paths` : '';
  return `VRRP does not pass ${named.sort().join(', ')}${rest}`;
}
