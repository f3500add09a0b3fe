// Lets `deploy` and `rollback` find out whether the stored copies of an image are sound, before they rely on them.

import type { ImageGuard } from '../../apps/host/image-guard.ts';
import { type ImageDamage, type ImageDamages, imagePath, type PlacedImages } from '../../apps/model/missing-images.ts';
import type { AppsState } from '../../apps/model/state.ts';
import { ownEntry } from '../../base/own-entry.ts';
import type { BodyOf } from '../../http/endpoint.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import { json, type Route } from '../../http/route.ts';
import { askHost, askMembers } from '../../verwalter/ask-hosts.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { appsContract as contract } from './contract.ts';
import { requireAgent, requireDeployer } from './for-deployers.ts';

export interface VerifyRoutesOptions {
  readonly guard: Pick<ImageGuard, 'verify' | 'awaitRepair'>;
  readonly placed: () => PlacedImages;
  readonly state: () => AppsState | null;
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<PeerClient, 'postOnce'>;
}

/** A host that takes longer verifies its copy before it starts a container. */
const timeoutMs = 6_000;
/** A host waits 15 s for a repair. */
const repairTimeoutMs = 18_000;
const maxBytes = 256 * 1024;

export function verifyRoutes({ guard, placed, state, peers, http }: VerifyRoutesOptions): readonly Route[] {
  const askOther = (addr: string, body: BodyOf<'POST /v1/peer/verify-images'>, timeoutMs: number) =>
    askPeer(http, contract, 'POST /v1/peer/verify-images', { addr, body, timeoutMs, maxBytes, isOnce: true });

  async function ownDamages(paths: readonly string[]): Promise<readonly ImageDamage[]> {
    const host = peers.self.hostname;
    const found = await Promise.all(paths.map(async (path) => ({ host, path, damage: await guard.verify(path) })));
    return found.flatMap(({ damage, ...each }) => (damage === null ? [] : { ...each, damage }));
  }

  async function damages(paths: readonly string[]): Promise<ImageDamages> {
    const before = placed();
    const holders = peers
      .members()
      .filter(
        ({ hostname, liveness }) => liveness === 'alive' && paths.some((path) => before[hostname]?.includes(path)),
      );
    const [own, replies] = await Promise.all([
      ownDamages(paths),
      askMembers(holders, { other: ({ addr }) => askOther(addr, { paths }, timeoutMs) }),
    ]);
    const damaged = [...own, ...replies.flatMap(({ value = [] }) => value.filter((each) => typeof each === 'object'))];
    const hasSoundCopy = (path: string): boolean =>
      Object.entries(before).some(
        ([host, own]) => own.includes(path) && !damaged.some((each) => each.host === host && each.path === path),
      );
    return { damaged, lost: [...new Set(damaged.map(({ path }) => path))].filter((path) => !hasSoundCopy(path)) };
  }

  async function ownStuck(paths: readonly string[]): Promise<readonly string[]> {
    const outcomes = await Promise.all(paths.map((path) => guard.awaitRepair(path)));
    return paths.filter((_, index) => outcomes[index] === 'stuck');
  }

  /** A host needs no other copy to undo an added file or a changed mode. */
  async function afterRepairs({ damaged, lost }: ImageDamages): Promise<ImageDamages> {
    const repairable = async (host: string): Promise<readonly string[]> => {
      const paths = lost.filter((path) => damaged.some((each) => each.host === host && each.path === path));
      if (paths.length === 0) return [];
      const { value: stuck } = await askHost<string, readonly unknown[]>(peers, host, {
        own: () => ownStuck(paths),
        other: ({ addr }) => askOther(addr, { paths, repair: true }, repairTimeoutMs),
      });
      return stuck === undefined ? [] : paths.filter((path) => !stuck.includes(path));
    };
    const saved = (await Promise.all([...new Set(damaged.map(({ host }) => host))].map(repairable))).flat();
    return { damaged, lost: lost.filter((path) => !saved.includes(path)) };
  }

  return [
    route(contract, 'POST /v1/apps/:app/verify-images', async ({ params: { app: name }, body, grant }) => {
      requireDeployer(grant, name);
      const damagesOf = (ids: readonly string[]) => damages([...new Set(ids)].map((id) => imagePath(name, id)));
      // A client that names images has their files, and uploads them without the wait for repairs.
      if ('images' in body) return json(await damagesOf(body.images));
      const app = ownEntry(state()?.apps, name);
      const wanted = body.release === 'previous' ? app?.previous : body.release;
      const kept = app?.releases.find(({ number }) => number === wanted);
      return json(await afterRepairs(await damagesOf(kept?.images.split(' ') ?? [])));
    }),
    route(contract, 'POST /v1/peer/verify-images', async ({ principal, body: { paths, repair } }) => {
      requireAgent(principal);
      return json(await (repair ? ownStuck(paths) : ownDamages(paths)));
    }),
  ];
}
