import { RequestFailure } from '../../http/route.ts';

export interface Shortfall {
  /** Includes this node. */
  readonly count: number;
  readonly needed: number;
  /** Host names. */
  readonly missing: readonly string[];
}

/** Asks all nodes at once. Resolves with those that have answered, as soon as they are `enough` or all calls have ended. */
export function answersUntil<T>(
  enough: number,
  nodes: readonly T[],
  ask: (node: T) => Promise<unknown>,
): Promise<readonly T[]> {
  const answered: T[] = [];
  if (enough <= 0) return Promise.resolve(answered);
  return new Promise((resolve) => {
    const calls = nodes.map(async (node) => {
      await ask(node);
      if (answered.push(node) >= enough) resolve([...answered]);
    });
    void Promise.allSettled(calls).then(() => resolve(answered));
  });
}

export function minorityFailure({ count, needed, missing }: Shortfall): RequestFailure {
  const silent = missing.length === 0 ? '' : `; no answer from ${missing.join(', ')}`;
  return new RequestFailure(
    503,
    `nothing was changed: a change needs ${needed} hosts, and this host reaches ${count}, itself included${silent}. ` +
      'Ask a host of the majority with --to, or remove hosts that are gone: stellwerk hosts remove HOST',
  );
}

/** The change cannot be taken back, because a node whose answer was lost may have it. */
export function unconfirmedFailure({ count, needed, missing }: Shortfall): RequestFailure {
  // Not 503 or 504: clients would repeat the request, and then report that nothing was changed.
  return new RequestFailure(
    500,
    `the change is stored on ${count} of the ${needed} hosts that it needs; no confirmation from ${missing.join(', ')}. ` +
      'It takes effect there when the hosts reach each other. Check it then, or repeat the command on a host of the majority',
    { unconfirmed: true },
  );
}
