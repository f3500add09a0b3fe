import { isOwnAddress } from '../base/own-address.ts';
import type { Answer } from '../http/endpoint.ts';
import { route } from '../http/implement.ts';
import { json, problem, type Reply, type Route, type Stream } from '../http/route.ts';
import type { OwnMetric } from '../native/scanner.ts';
import { type ClusterImage, isPending, type Transfers } from './api.ts';
import type { Caller } from './channel.ts';
import { type SyncAnswer, syncContract } from './contract.ts';
import type { MoverProtocol, Submission, Summary } from './protocols.ts';
import type { Sync } from './shell.ts';
import type { Greeting } from './trust/greeting.ts';

/** Anybody may present a ticket, and each one costs the placer some time. */
const maxSubmissions = 16;
const wakeEveryMs = 3_000;

function viewOf({ shares, problems, ready }: Summary): SyncAnswer {
  return { shares, problems, nodes: Object.keys(ready).sort() };
}

function transfersOf({ transfers, offenders }: Summary): Transfers {
  return { transfers, offenders: offenders.filter(({ until }) => until > Date.now()) };
}

/** `greet` takes the name of the person who uploads, if it is known. */
export function syncRoutes(sync: Sync, greet: (name: string | null) => Greeting): readonly Route[] {
  let submissions = 0;
  let wokenMs = Number.NEGATIVE_INFINITY;
  const withMover = async <T>(use: (mover: Caller<MoverProtocol>) => Promise<Reply<T>>): Promise<Reply<T>> => {
    const mover = sync.mover();
    if (mover === null) return problem(404, 'this host has no share; see: stellwerk sync --help');
    return use(mover).catch((error: Error) => problem(503, `sync does not work on this host: ${error.message}`));
  };
  const submit = async (
    mover: Caller<MoverProtocol>,
    body: Submission,
  ): Promise<Reply<Answer<'POST /v1/sync/ticket'>>> => {
    if (submissions >= maxSubmissions) return problem(503, 'too many uploads are starting; try again');
    submissions += 1;
    try {
      const admission = await mover.call('submit', { ...body, absent: sync.absent() });
      return admission.kind === 'accepted' ? { ...json(admission), principal: admission.signer } : json(admission, 403);
    } finally {
      submissions -= 1;
    }
  };
  const clean = (plan: boolean): Promise<Reply<Answer<'GET /v1/sync/clean'>>> =>
    withMover(async (mover) => json(await mover.call('clean', { plan })));
  return [
    route(syncContract, 'GET /v1/sync', () => json(viewOf(sync.summary))),
    route(syncContract, 'GET /v1/sync/ready', () => json(sync.summary.ready)),
    route(syncContract, 'GET /v1/sync/transfers', () => json(transfersOf(sync.summary))),
    route(syncContract, 'GET /v1/sync/image/*path', ({ params }) =>
      withMover<ClusterImage>(async (mover) => {
        const { image } = await mover.call('image', { path: `/${params.path}` });
        return image === null ? problem(404, `there is no image /${params.path}`) : json(image);
      }),
    ),
    route(syncContract, 'GET /v1/sync/ticket', ({ query, remoteAddress }) => {
      if (performance.now() - wokenMs > wakeEveryMs) {
        wokenMs = performance.now();
        // The upload itself reports a failure.
        sync
          .mover()
          ?.call('wake', {})
          .catch(() => {});
      }
      // Only `stellwerk receive` needs the key of a person.
      return json(greet(isOwnAddress(remoteAddress) ? (query.as ?? null) : null));
    }),
    route(syncContract, 'POST /v1/sync/ticket', ({ body }) => withMover((mover) => submit(mover, body))),
    route(syncContract, 'GET /v1/sync/clean', () => clean(true)),
    route(syncContract, 'POST /v1/sync/clean', () => clean(false)),
  ];
}

export function syncStream(sync: Sync): Stream {
  return {
    path: '/v1/sync/follow',
    shows: {},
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
