import { isDeepStrictEqual } from 'node:util';

/** Returns a listener that calls `act` only if `read` returns something else than at the previous call. */
export function onNews(read: () => unknown, act: () => void): () => void {
  let known: unknown;
  return () => {
    const now = read();
    if (isDeepStrictEqual(now, known)) return;
    known = now;
    act();
  };
}
