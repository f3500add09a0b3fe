import { setTimeout as sleep } from 'node:timers/promises';
import { splitAddr } from '../../base/address.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import { json, type Route } from '../../http/route.ts';
import { doorAddress } from '../../lithos/doors/api.ts';
import { containerNetwork, contains } from '../../lithos/doors/networks.ts';
import type { TreeClient } from '../../lithos/tree/client.ts';
import type { TreeStatus, VolumeSizes } from '../../lithos/tree/status.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { entryForName } from '../model/connection-hints.ts';
import { describeKill } from '../model/kill-text.ts';
import { appOfSandbox, parseInstance } from '../model/names.ts';
import { type AppsState, appsOf } from '../model/state.ts';
import type { HostNotes } from '../storage/model/host-notes.ts';
import type { KeeperList } from '../storage/model/keeper-api.ts';
import { logNotes } from '../storage/model/log-notes.ts';
import { hostContract as contract } from './contract.ts';

export interface NotesOptions {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<PeerClient, 'getJson'>;
  readonly own: () => Promise<HostNotes>;
}

const freshMs = 2_000;
/** Commands poll the view of an app, and a slow host must not delay them. */
const waitMs = 300;
const maxWarnings = 5;

export async function ownNotes(
  tree: Pick<TreeClient, 'volumes' | 'copies'>,
  status: TreeStatus | null,
  kept: Pick<KeeperList, 'volumes'> | null,
): Promise<HostNotes> {
  const [volumes, copies] = await Promise.all([tree.volumes(), status ? tree.copies() : undefined]);
  const logs = logNotes(kept ?? { volumes: {} });
  const own = { volumes: withCharges(volumes, kept), copies, refused: refusedOf(status), kills: status?.kills };
  return { ...own, ...(Object.keys(logs).length > 0 && { logs }) };
}

/** The sizes are up to a minute old, and must not contradict the problem of a volume at its limit. */
function withCharges(sizes: VolumeSizes, kept: Pick<KeeperList, 'volumes'> | null): VolumeSizes {
  const charged = (sandbox: string, name: string): number =>
    kept?.volumes[`${appOfSandbox(sandbox)}/${name}`]?.live?.chargedBytes ?? 0;
  return Object.fromEntries(
    Object.entries(sizes).map(([sandbox, own]) => [
      sandbox,
      Object.fromEntries(Object.entries(own).map(([name, bytes]) => [name, Math.max(bytes, charged(sandbox, name))])),
    ]),
  );
}

function refusedOf(status: TreeStatus | null): HostNotes['refused'] {
  return (status?.containers ?? []).flatMap((container) => {
    const [app, process] = [appOfSandbox(container.sandbox), parseInstance(container.process)?.process];
    return app && process
      ? Object.entries(container.network?.refused ?? {}).map(([target, count]) => ({ app, process, target, count }))
      : [];
  });
}

/** Collects the notes of the hosts with apps on demand. */
export function clusterNotes({ peers, http, own }: NotesOptions): {
  readonly route: Route;
  byHost(state: AppsState): Promise<ReadonlyMap<string, HostNotes>>;
  /** Asks only these hosts. It never fails: one that does not answer keeps its last notes. */
  ofHosts(names: readonly string[]): Promise<ReadonlyMap<string, HostNotes>>;
} {
  const notes = new Map<string, HostNotes>();
  let last = { atMs: Number.NEGATIVE_INFINITY, done: Promise.resolve<unknown>(null) };
  async function ask({ hostname, addr }: Pick<Peers['self'], 'hostname' | 'addr'>): Promise<void> {
    const request = { addr, timeoutMs: freshMs, maxBytes: 1024 * 1024 };
    const answer =
      hostname === peers.self.hostname ? own() : askPeer(http, contract, 'GET /v1/peer/app-notes', request);
    notes.set(hostname, await answer);
  }
  function askAll(names: readonly string[]): Promise<unknown> {
    const alive = [peers.self, ...peers.members().filter(({ liveness }) => liveness === 'alive')];
    const asked = alive.filter(({ hostname }) => names.includes(hostname)).map(ask);
    return Promise.race([Promise.allSettled(asked), sleep(waitMs)]);
  }
  let chosenAtMs = Number.NEGATIVE_INFINITY;
  return {
    async ofHosts(names) {
      if (performance.now() - chosenAtMs < freshMs) return notes;
      chosenAtMs = performance.now();
      await askAll(names);
      return notes;
    },
    route: route(contract, 'GET /v1/peer/app-notes', async () => json(await own())),
    async byHost(state) {
      if (performance.now() - last.atMs >= freshMs) {
        last = { atMs: performance.now(), done: askAll(Object.keys(state.hosts)) };
      }
      await last.done;
      for (const name of notes.keys()) if (!Object.hasOwn(state.hosts, name)) notes.delete(name);
      return notes;
    },
  };
}

/** The most frequent refusals of an app, each with the key that would allow the connection. */
export function refusalWarnings(state: AppsState, app: string, notes: Iterable<HostNotes>): readonly string[] {
  const sums = new Map<string, HostNotes['refused'][number]>();
  for (const each of [...notes].flatMap(({ refused }) => refused)) {
    const key = `${each.process} ${each.target}`;
    if (each.app === app && !isOfContainer(each.target))
      sums.set(key, { ...each, count: each.count + (sums.get(key)?.count ?? 0) });
  }
  const worst = [...sums.values()].sort((a, b) => b.count - a.count).slice(0, maxWarnings);
  return worst.map(({ process, target, count }) => {
    const allowed = entryForName(target) ?? reachesFor(state, target);
    const advice = allowed === undefined ? '' : ` To allow it: reaches: [${allowed}]`;
    return `${process} was not allowed to connect to ${target} (${count === 1 ? 'once' : `${count} times`}).${advice}`;
  });
}

/** The processes of an app that were killed recently because they did not end in time. */
export function killWarnings(app: string, notes: Iterable<HostNotes>): readonly string[] {
  const own = [...notes].flatMap(({ kills = [] }) => kills).filter(({ sandbox }) => appOfSandbox(sandbox) === app);
  return [...new Set(own.map(describeKill).map(({ text, advice }) => `${text}. ${advice}`))];
}

/** Such an address is that of a replaced instance, or of another app. No key allows it. */
function isOfContainer(target: string): boolean {
  const { host = '' } = splitAddr(target) ?? {};
  return host !== doorAddress && contains(containerNetwork, host);
}

function reachesFor(state: AppsState, target: string): string | undefined {
  const { host, port } = splitAddr(target) ?? {};
  if (host !== doorAddress) return `${host}/32`;
  return appsOf(state).flatMap(({ name, doors }) =>
    Object.keys(doors)
      .filter((process) => doors[process] === port)
      .map((process) => `${name}/${process}`),
  )[0];
}
