import { isOwnAddress } from '../base/own-address.ts';
import { type HttpReply, json, problem, type Route, type Stream } from '../http/route.ts';
import type { OwnMetric } from '../native/scanner.ts';
import { isPending, type SyncView, type Transfers } from './api.ts';
import type { Caller } from './channel.ts';
import type { MoverProtocol, Submission, Summary } from './protocols.ts';
import type { Sync } from './shell.ts';
import type { Greeting } from './trust/greeting.ts';

/** Anybody may present a ticket, and each one costs the placer some time. */
const maxSubmissions = 16;
const wakeEveryMs = 3_000;

/** `nodes`: the living nodes whose images this node knows. */
function viewOf({ shares, problems, ready }: Summary): SyncView & { readonly nodes: readonly string[] } {
  return { shares, problems, nodes: Object.keys(ready).sort() };
}

function transfersOf({ transfers, offenders }: Summary): Transfers {
  return { transfers, offenders: offenders.filter(({ until }) => until > Date.now()) };
}

/** `greet` takes the name of the person who uploads, if it is known. */
export function syncRoutes(sync: Sync, greet: (name: string | null) => Greeting): readonly Route[] {
  let submissions = 0;
  let wokenMs = Number.NEGATIVE_INFINITY;
  const withMover = async (use: (mover: Caller<MoverProtocol>) => Promise<HttpReply>): Promise<HttpReply> => {
    const mover = sync.mover();
    if (mover === null) return problem(404, 'this host has no share; see: stellwerk sync --help');
    return use(mover).catch((error: Error) => problem(503, `sync does not work on this host: ${error.message}`));
  };
  const submit = async (mover: Caller<MoverProtocol>, body: unknown): Promise<HttpReply> => {
    const { ticket, as } = (body ?? {}) as Partial<Submission>;
    if (ticket === undefined) return problem(400, 'the body is {"ticket": {"text": …, "signature": …}}');
    if (submissions >= maxSubmissions) return problem(503, 'too many uploads are starting; try again');
    submissions += 1;
    try {
      const admission = await mover.call('submit', {
        ticket,
        as: typeof as === 'string' ? as : null,
        absent: sync.absent(),
      });
      return admission.kind === 'accepted' ? { ...json(admission), principal: admission.signer } : json(admission, 403);
    } finally {
      submissions -= 1;
    }
  };
  const clean = (plan: boolean): Promise<HttpReply> =>
    withMover(async (mover) => json(await mover.call('clean', { plan })));
  return [
    {
      method: 'GET',
      path: '/v1/sync',
      access: 'read',
      summary: 'shares of this host, their images and free disk space',
      handle: () => json(viewOf(sync.summary)),
    },
    {
      method: 'GET',
      path: '/v1/sync/ready',
      access: 'read',
      summary: 'the placed images of each available host; on the leader, this is input.images of the scheduler',
      handle: () => json(sync.summary.ready),
    },
    {
      method: 'GET',
      path: '/v1/sync/transfers',
      access: 'read',
      summary: 'images that this host is fetching, their sources, and peers that sent wrong data',
      handle: () => json(transfersOf(sync.summary)),
    },
    {
      method: 'GET',
      path: '/v1/sync/image/*path',
      access: 'read',
      summary: 'the ticket of the image SHARE/NAME, and its state on each host',
      handle: ({ params }) =>
        withMover(async (mover) => {
          const { image } = await mover.call('image', { path: `/${params.path}` });
          return image === null ? problem(404, `there is no image /${params.path}`) : json(image);
        }),
    },
    {
      method: 'GET',
      path: '/v1/sync/ticket',
      access: 'open',
      summary: 'the name of the cluster, which a ticket must contain; also starts the placers',
      handle({ query, remoteAddress }) {
        if (performance.now() - wokenMs > wakeEveryMs) {
          wokenMs = performance.now();
          // The upload itself reports a failure.
          sync
            .mover()
            ?.call('wake', {})
            .catch(() => {});
        }
        // Only `stellwerk receive` needs the key of a person.
        return json(greet(isOwnAddress(remoteAddress) ? query.get('as') : null));
      },
    },
    {
      method: 'POST',
      path: '/v1/sync/ticket',
      access: 'open',
      summary: '{"ticket": {"text", "signature"}}: starts an upload or removes an image',
      handle: ({ body }) => withMover((mover) => submit(mover, body)),
    },
    {
      method: 'GET',
      path: '/v1/sync/clean',
      access: 'read',
      summary: 'why each image of this host is kept or removed',
      handle: () => clean(true),
    },
    {
      method: 'POST',
      path: '/v1/sync/clean',
      access: 'admin',
      summary: 'applies the retention rules of this host now',
      handle: () => clean(false),
    },
  ];
}

export function syncStream(sync: Sync): Stream {
  return {
    path: '/v1/sync/follow',
    summary: 'WebSocket: /v1/sync and /v1/sync/transfers, at once and after each change',
    open(_query, send) {
      const update = (): void => send({ ...viewOf(sync.summary), ...transfersOf(sync.summary) });
      update();
      return sync.onChange(update);
    },
  };
}

export function syncMetrics({ shares, counts }: Summary, nowMs: number): readonly OwnMetric[] {
  const images = shares.flatMap((share) => share.images);
  const missing = images.filter(({ state }) => isPending(state));
  const levels = {
    images: images.filter(({ state }) => state === 'ready').length,
    missing: missing.length,
    conflicts: images.filter(({ state }) => state === 'conflict').length,
    oldest_missing_s: missing.reduce((max, { time }) => Math.max(max, Math.floor((nowMs - time) / 1000)), 0),
  };
  const metrics = (kind: OwnMetric['kind'], values: object): readonly OwnMetric[] =>
    Object.entries(values).map(([name, value]) => ({ group: 'sync', name, kind, value }));
  return [...metrics('integer', levels), ...metrics('counter', counts)];
}
