import { compileRegex, remembering } from '../../query/regex.ts';
import type { Moment } from '../moment.ts';
import type { Sink } from '../sink.ts';
import { type Protocol, startPusher } from './pusher.ts';

export interface PushConfig {
  readonly url: string;
  readonly interval: number;
  readonly pattern: string;
  readonly processes: boolean;
  readonly replay: boolean;
  readonly tokenFile: string | null;
}

/** Without `replay`, a receiver still gets the data of a few lost intervals, and of at least a minute. */
const lagPeriods = 3;
const leastLagMs = 60_000;

export function pushSink(config: PushConfig, protocol: Protocol, moment: () => Moment, version: string): Sink {
  const regex = compileRegex(config.pattern);
  const pusher = startPusher({
    url: config.url,
    tokenFile: config.tokenFile,
    protocol,
    source: () => moment().source,
    // Invalid patterns were already refused when the file was read.
    chosen: {
      passes: regex.kind === 'bad' ? () => false : remembering(regex.test),
      processes: config.processes,
      ends: protocol.ends ?? false,
    },
    longestLagMs: config.replay ? null : Math.max(leastLagMs, lagPeriods * config.interval * 1000),
    userAgent: `cantal/${version}`,
  });
  return { idle: false, push: pusher.poke, status: pusher.status, backlog: pusher.status, stop: pusher.stop };
}
