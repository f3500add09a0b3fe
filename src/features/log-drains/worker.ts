// The thread that sends to all drains. Its only message is a `Stop`.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { errorText } from '../../base/error-text.ts';
import { yieldToOthers } from '../../base/nice.ts';
import type { StoredDrain } from './records.ts';
import { openSender } from './sender.ts';
import { sinkTo } from './sending/sink.ts';
import type { Sink } from './sending/step.ts';
import { openTarget } from './target.ts';
import type { DrainsJob, Report, Stop } from './thread.ts';

const roundMs = 1_000;
/** For the last lines before a stop. */
const graceMs = 2_000;

const { drains, folders, positions, keyFile, hostname } = workerData as DrainsJob;
const [stopping, stopped] = [new AbortController(), new AbortController()];
let stop: Stop | null = null;
const report = (message: Report): void => parentPort?.postMessage(message);

/** Opens the credentials when they are needed. So a host with a wrong key counts its losses, and uses a repaired key. */
function sinkOf({ sealed }: StoredDrain): Sink {
  let sink: Sink | undefined;
  return async (entries, signal) => {
    try {
      sink ??= sinkTo(openTarget(sealed, keyFile), hostname);
      return await sink(entries, signal);
    } catch (error) {
      return { kind: 'later', reason: errorText(error), afterMs: null };
    }
  };
}

async function run(drain: StoredDrain): Promise<void> {
  const sender = openSender({
    drain,
    folders,
    file: join(positions, `${drain.name}.json`),
    sink: sinkOf(drain),
    nowMs: Date.now,
    uptimeMs: () => performance.now(),
    random: Math.random,
    warn: (warning) => report({ warning }),
  });
  let reported = '';
  // A signal can keep a reference for each request that has used it, so each round has its own.
  let round = new AbortController();
  stopped.signal.addEventListener('abort', () => round.abort());
  while (!stopped.signal.aborted && stop !== 'at-once') {
    const isLast = stopping.signal.aborted;
    round = new AbortController();
    const watching = setInterval(sender.watch, roundMs);
    const hasMore = await sender.round(round.signal);
    clearInterval(watching);
    const progress = sender.progress();
    if (JSON.stringify(progress) !== reported) report({ name: drain.name, progress });
    reported = JSON.stringify(progress);
    if (isLast && !hasMore) break;
    if (!hasMore) await sleep(roundMs, null, { signal: stopping.signal }).catch(() => {});
  }
  sender.close();
}

yieldToOthers();
parentPort?.once('message', (when: Stop) => {
  stop = when;
  stopping.abort();
  setTimeout(() => stopped.abort(), graceMs);
});
void Promise.all(drains.map(run)).then(() => process.exit());
