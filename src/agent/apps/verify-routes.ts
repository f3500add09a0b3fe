// Lets `deploy` and `rollback` find out whether the stored copies of an image are sound, before they rely on them.

import type { ImageGuard } from '../../apps/host/image-guard.ts';
import { type ImageDamage, type ImageDamages, imagePath, type PlacedImages } from '../../apps/model/missing-images.ts';
import type { AppsState } from '../../apps/model/state.ts';
import { isObject } from '../../base/json.ts';
import { ownEntry } from '../../base/own-entry.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import { json, problem, RequestFailure, type Route } from '../../http/route.ts';
import { askHost, askMembers } from '../../verwalter/ask-hosts.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { forDeployers } from './for-deployers.ts';

export interface VerifyRoutesOptions {
  readonly guard: Pick<ImageGuard, 'verify' | 'awaitRepair'>;
  readonly placed: () => PlacedImages;
  readonly state: () => AppsState | null;
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<PeerClient, 'postOnce'>;
}

const peerPath = '/v1/peer/verify-images';
/** A host that takes longer verifies its copy before it starts a container. */
const timeoutMs = 6_000;
/** A host waits 15 s for a repair. */
const repairTimeoutMs = 18_000;
const maxBytes = 256 * 1024;

export function verifyRoutes({ guard, placed, state, peers, http }: VerifyRoutesOptions): readonly Route[] {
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
      askMembers(holders, { other: ({ addr }) => http.postOnce(addr, peerPath, { paths }, timeoutMs, maxBytes) }),
    ]);
    const damaged: ImageDamage[] = [...own, ...replies.flatMap(({ value }) => (Array.isArray(value) ? value : []))];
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
      const { value: stuck } = await askHost(peers, host, {
        own: () => ownStuck(paths),
        other: ({ addr }) => http.postOnce(addr, peerPath, { paths, repair: true }, repairTimeoutMs, maxBytes),
      });
      return Array.isArray(stuck) ? paths.filter((path) => !stuck.includes(path)) : [];
    };
    const saved = (await Promise.all([...new Set(damaged.map(({ host }) => host))].map(repairable))).flat();
    return { damaged, lost: lost.filter((path) => !saved.includes(path)) };
  }

  return [
    {
      path: '/v1/apps/:app/verify-images',
      summary: '{images: [ID]} or {release: N or "previous"} → the damaged copies, which their hosts then fetch again',
      ...forDeployers(async ({ params: { app: name = '' }, body }) => {
        const { images, release } = isObject(body) ? body : {};
        if (!Array.isArray(images) && release === undefined)
          throw new RequestFailure(400, 'the body is {"images": [ID]} or {"release": N}');
        const app = ownEntry(state()?.apps, name);
        const kept = app?.releases.find(({ number }) => number === (release === 'previous' ? app.previous : release));
        const ids = Array.isArray(images) ? images.map(String) : (kept?.images.split(' ') ?? []);
        const found = await damages([...new Set(ids)].map((id) => imagePath(name, id)));
        // A client that names images has their files, and uploads them without this wait.
        return Array.isArray(images) ? found : afterRepairs(found);
      }),
      method: 'POST',
    },
    {
      method: 'POST',
      path: peerPath,
      access: 'cluster',
      summary: 'verifies images of this host, for the agent that a deployment has asked',
      async handle({ principal, body }) {
        if (principal !== 'cluster') return problem(403, 'only for agents with the cluster key');
        const { paths, repair } = isObject(body) ? body : {};
        return json(await (repair === true ? ownStuck : ownDamages)(Array.isArray(paths) ? paths.map(String) : []));
      },
    },
  ];
}
