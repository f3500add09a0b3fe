import type { HttpOptions } from '../../http/server.ts';

/** The longest work in one turn of the event loop, before new requests are considered. */
const sliceMs = 3;

/**
 * A thousand simultaneous clients cause about 50 ms of work. This splits the work, so that a health check in between is
 * answered soon. Peers and clients with a token or a session come before the others.
 */
export function turns(atOnce: readonly string[]): NonNullable<HttpOptions['turn']> {
  const first: (() => void)[] = [];
  let others: (() => void)[] = [];
  let next = 0;
  let isPlanned = false;

  const take = (): (() => void) | undefined => {
    const preferred = first.shift();
    if (preferred !== undefined) return preferred;
    const other = others[next];
    next += 1;
    if (next < others.length) return other;
    others = [];
    next = 0;
    return other;
  };

  const run = async (): Promise<void> => {
    isPlanned = false;
    const end = performance.now() + sliceMs;
    for (let begin = take(); begin !== undefined; begin = take()) {
      begin();
      // Started requests continue in microtasks, and most of them are finished when this runs again.
      await null;
      if (performance.now() > end) break;
    }
    plan();
  };
  const plan = (): void => {
    if (isPlanned || (first.length === 0 && others.length === 0)) return;
    isPlanned = true;
    setImmediate(() => void run());
  };

  return ({ path, authorization, cookie, proof }) => {
    if (atOnce.includes(path)) return null;
    return new Promise((resolve) => {
      (authorization !== '' || cookie !== '' || proof !== null ? first : others).push(resolve);
      plan();
    });
  };
}
