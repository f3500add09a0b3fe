import { type Evaluation, evaluator } from '../alerts/evaluate.ts';
import type { CarbonConfig } from '../sinks/carbon/config.ts';
import { carbonLines } from '../sinks/carbon/lines.ts';
import { type Moment, momentAt } from '../sinks/moment.ts';
import type { Batch } from '../sinks/push/batch.ts';
import { type PartEncoder, type PushPart, type PushTarget, targetEncoder } from '../sinks/push/part.ts';

/**
 * Work that grows with the number of series. Arguments and results are plain data, and the caller keeps all state that
 * matters. So any thread can run a job, and a thread that fails loses nothing.
 */
export interface BulkJobs {
  carbonLines(job: CarbonJob): Promise<readonly Uint8Array[]>;
  pushPart(job: { readonly target: PushTarget; readonly batch: Batch }): Promise<PushPart>;
  evaluate(expression: string): Promise<Evaluation>;
}

export interface CarbonJob extends Pick<Moment, 'cluster' | 'hostname' | 'peers'> {
  readonly config: CarbonConfig;
  /** Time of the scan; null: the newest one. */
  readonly scanMs: number | null;
}

/** Runs jobs on the calling thread. */
export function bulkJobs(read: () => Pick<Moment, 'source' | 'processes'>): BulkJobs {
  // Encoders cache the names of series and the results of patterns.
  const encoders = new Map<string, PartEncoder>();
  const evaluate = evaluator();
  return {
    async carbonLines({ config, scanMs, ...host }) {
      const now = { ...read(), ...host };
      const index = scanMs === null ? 0 : now.source.scanTimes.indexOf(scanMs);
      return index < 0 ? [] : carbonLines(momentAt(now, index), config);
    },
    pushPart({ target, batch }) {
      const key = JSON.stringify(target);
      const encode = encoders.get(key) ?? targetEncoder(target);
      encoders.set(key, encode);
      return encode(read().source, batch);
    },
    evaluate: async (expression) => evaluate(expression, read().source),
  };
}
