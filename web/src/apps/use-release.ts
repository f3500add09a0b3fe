import type { Release } from '../../../src/apps/model/release.ts';
import { usePoll } from '../cantal/poll.ts';

/** A release never changes. */
const everyMs = 3_600_000;

/** Null until it is known. After a change of `number`, it is the former release for a moment. */
export function useRelease(app: string, number: number | null | undefined): Release | null {
  return usePoll('GET /v1/apps/:app/releases/:number', everyMs, number ? { params: { app, number } } : null).value;
}
