import { route } from '../../http/implement.ts';
import { json, problem, type Route } from '../../http/route.ts';
import type { Verwalter } from '../verwalter.ts';
import { verwalterContract as contract } from './contract.ts';
import type { StatusContext, StatusViewer } from './status-view.ts';

/** Covers the worst-case gathering time of a new leader. */
const longestWaitMs = 65_000;

/** Routes for health checks, and for clients that look for the leader. */
export function healthRoutes(verwalter: Verwalter, viewer: StatusViewer, context: StatusContext): readonly Route[] {
  return [
    ...(['GET /ready', 'GET /v1/ready'] as const).map((name) =>
      route(contract, name, () => {
        const { schedule_status: status } = viewer.view();
        const error = status === 'ok' && viewer.leader() !== null ? (context.notReady?.() ?? null) : notReady[status];
        return error === null ? json({ ready: true } as const) : json({ ready: false, error }, 503);
      }),
    ),
    route(contract, 'GET /v1/leader-redirect-by-node-name', async () => {
      const found = await leaderWithin(longestWaitMs, verwalter, viewer);
      if (found === null) return problem(404, `no leader was found within ${longestWaitMs / 1000} s`);
      const port = /:(\d+)$/.exec(found.addr)?.[1] ?? /:(\d+)$/.exec(context.peers.self.addr)?.[1] ?? '8379';
      return { status: 308, location: `http://${encodeURIComponent(found.name)}:${port}/` };
    }),
  ];
}

const notReady = {
  ok: 'the leader is not known by name yet',
  fetching: 'the schedule of the leader is being fetched',
  waiting: 'the leader has made no schedule yet',
  unstable: 'there is no leader',
} as const;

export function leaderWithin(
  ms: number,
  verwalter: Pick<Verwalter, 'onChange'>,
  viewer: Pick<StatusViewer, 'leader'>,
): Promise<ReturnType<StatusViewer['leader']>> {
  return new Promise((resolve) => {
    const found = viewer.leader();
    if (found !== null) {
      resolve(found);
      return;
    }
    const done = (leader: ReturnType<StatusViewer['leader']>): void => {
      clearTimeout(timer);
      unsubscribe();
      resolve(leader);
    };
    const timer = setTimeout(() => done(null), ms);
    const unsubscribe = verwalter.onChange(() => {
      const leader = viewer.leader();
      if (leader !== null) done(leader);
    });
  });
}
