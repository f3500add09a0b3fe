import type { BulkJobs } from '../../bulk/jobs.ts';
import type { Moment } from '../moment.ts';
import { type Sink, total } from '../sink.ts';
import type { CarbonConfig } from './config.ts';
import { replayed } from './replay.ts';
import { startSender } from './sender.ts';

/** Opens one connection for each address of a receiver, with its own queue or its own position in the history. */
export function carbonSink(config: CarbonConfig, moment: () => Moment, jobs: (isReplay: boolean) => BulkJobs): Sink {
  const { host, port, replay } = config;
  const linesAt = (scanMs: number | null): Promise<readonly Uint8Array[]> => {
    const { cluster, hostname, peers } = moment();
    return jobs(scanMs !== null).carbonLines({ config, scanMs, cluster, hostname, peers });
  };
  let isEncoding = false;
  const sender = startSender(
    host,
    port,
    replay ? () => replayed(() => moment().source, config.interval * 1000, linesAt) : undefined,
  );
  return {
    idle: !config.enableCgroupStats && !config.enableApplicationMetrics && !config.enableControllerMetrics,
    async push() {
      if (replay) return sender.send([]);
      // Jobs must not pile up if one takes longer than the interval.
      if (isEncoding) return;
      isEncoding = true;
      try {
        sender.send(await linesAt(null));
      } finally {
        isEncoding = false;
      }
    },
    status: () => ({ host, port, ...sender.status() }),
    backlog() {
      const { receivers, early } = sender.status();
      return total([...receivers, early]);
    },
    stop: (graceMs) => sender.stop(graceMs),
  };
}
