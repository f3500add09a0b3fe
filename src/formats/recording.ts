// The recordings of the scheduler.

export type ExceededLimit = 'time' | 'memory';

/** Up to version 0.5.0, a round has no field `limit`, and only its error says that it has exceeded one. */
export function presentLimit(stored: string | null, error: string | null): ExceededLimit | undefined {
  const limit = stored ?? /\b(time|memory) limit of \d+ \w+ exceeded/.exec(error ?? '')?.[1];
  return limit === 'time' || limit === 'memory' ? limit : undefined;
}
