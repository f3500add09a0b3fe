// Lets `promote` upload an image that only the cluster has. Hosts that have it under its old name ask for no pieces.
import { imagePath } from '../../apps/model/missing-images.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import { json, RequestFailure, type Route } from '../../http/route.ts';
import type { Sync } from '../../sync/shell.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { appsContract as contract } from './contract.ts';
import { requireAgent, requireDeployer } from './for-deployers.ts';

export interface ImageRoutesOptions {
  readonly sync: Pick<Sync, 'summary' | 'mover'>;
  readonly peers: Pick<Peers, 'members'>;
  readonly http: Pick<PeerClient, 'postOnce'>;
}

const timeoutMs = 10_000;
const maxPeerBytes = 64 * 1024 * 1024;

/** Reads the images of any host in Base64. */
export function imageParts({ sync, peers, http }: ImageRoutesOptions) {
  /** `piece` is null for the index. Null: this host does not have it. */
  async function ownPart(path: string, piece: number | null): Promise<string | null> {
    const id = sync.summary.shares.flatMap(({ images }) => images).find((each) => each.path === path)?.id;
    if (id === undefined) return null;
    const reply =
      piece === null
        ? sync.mover()?.call('index', { path, id }, { timeoutMs })
        : sync.mover()?.call('piece', { path, id, piece, only: null }, { timeoutMs });
    const data = (await reply?.catch(() => null))?.data;
    return data === undefined ? null : Buffer.from(data).toString('base64');
  }

  async function part(path: string, piece: number | null): Promise<string> {
    const data = await ownPart(path, piece);
    if (data !== null) return data;
    const holders = peers
      .members()
      .filter(({ hostname, liveness }) => liveness === 'alive' && sync.summary.ready[hostname]?.includes(path));
    for (const { addr } of holders.slice(0, 3)) {
      const request = { addr, body: { path, piece }, timeoutMs, maxBytes: maxPeerBytes, isOnce: true } as const;
      const answer = await askPeer(http, contract, 'POST /v1/peer/image-part', request).catch(() => null);
      if (answer !== null && answer.data !== null) return answer.data;
    }
    throw new RequestFailure(404, `no host has ${piece === null ? '' : `the piece ${piece} of `}the image ${path}`);
  }

  return { ownPart, part };
}

export function imageRoutes(options: ImageRoutesOptions): readonly Route[] {
  const { ownPart, part } = imageParts(options);
  return [
    route(contract, 'GET /v1/apps/:app/images/:image', async ({ params: { app, image }, query, grant }) => {
      requireDeployer(grant, app);
      return json({ data: await part(imagePath(app, image), query.piece ?? null) });
    }),
    route(contract, 'POST /v1/peer/image-part', async ({ principal, body }) => {
      requireAgent(principal);
      return json({ data: await ownPart(body.path, body.piece) });
    }),
  ];
}
