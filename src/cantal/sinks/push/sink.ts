import type { BulkJobs } from '../../bulk/jobs.ts';
import type { Moment } from '../moment.ts';
import type { Sink } from '../sink.ts';
import type { Endpoint } from './endpoint.ts';
import { type PushTarget, protocolOf } from './part.ts';
import { startPusher } from './pusher.ts';

export interface PushConfig extends Endpoint {
  readonly interval: number;
  readonly replay: boolean;
}

/** Without `replay`, a receiver still gets the data of a few lost intervals, and of at least a minute. */
const lagPeriods = 3;
const minLagMs = 60_000;

export function pushSink(
  target: PushTarget & { readonly config: PushConfig },
  moment: () => Moment,
  jobs: () => BulkJobs,
): Sink {
  const { config, version } = target;
  const pusher = startPusher({
    ...config,
    protocol: protocolOf(target),
    source: () => moment().source,
    part: (batch) => jobs().pushPart({ target, batch }),
    longestLagMs: config.replay ? null : Math.max(minLagMs, lagPeriods * config.interval * 1000),
    userAgent: `cantal/${version}`,
  });
  return { idle: false, push: pusher.poke, status: pusher.status, backlog: pusher.status, stop: pusher.stop };
}
