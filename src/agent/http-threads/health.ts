import type { HttpReply } from '../../http/route.ts';
import { json } from '../../http/route.ts';
import type { Told } from './protocol.ts';

export interface HealthBook {
  /** The control loop is running, and these are its current answers. */
  beat(told: readonly Told[]): void;
  /** Null: no answer for this path yet. */
  answer(path: string): HttpReply | null;
  /** Returns a function that tells whether the current answers are still valid. */
  validity(): () => boolean;
}

/** The control loop reports about every 2 s. A scan of a large host or a long render may delay it. */
const longestSilenceMs = 10_000;

/**
 * Answers health checks with the last values from the control loop, without waiting for it. So a busy agent does not
 * look dead, and an agent with a blocked control loop reports that.
 */
export function healthBook(nowMs: () => number = () => performance.now()): HealthBook {
  let answers: ReadonlyMap<string, Told> = new Map();
  let beatMs = nowMs();
  return {
    beat(told) {
      answers = new Map(told.map((each) => [each.path, each]));
      beatMs = nowMs();
    },
    validity() {
      const current = answers;
      return () => answers === current && nowMs() - beatMs <= longestSilenceMs;
    },
    answer(path) {
      const known = answers.get(path);
      if (known === undefined) return null;
      const silentMs = nowMs() - beatMs;
      if (silentMs <= longestSilenceMs) return json(known.json, known.status);
      const error = `the control loop has been blocked for ${Math.round(silentMs / 1000)} s`;
      const body = typeof known.json === 'object' ? known.json : {};
      const fields = Object.fromEntries(Object.keys(body ?? {}).map((name) => [name, false] as const));
      return json({ ...fields, error }, 503);
    },
  };
}
