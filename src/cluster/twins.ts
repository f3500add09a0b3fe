/** Another machine with the same id as a node. The other nodes cannot tell the two apart. */
export interface Twin {
  readonly id: string;
  /** The address from which the other machine sends. */
  readonly addr: string;
  /** Milliseconds since the epoch. */
  readonly at_ms: number;
}

export interface Twins {
  seen(id: string, addr: string, nowMs: number): void;
  /** Those seen in the last minutes, so that a machine disappears after it gets another id. */
  now(clock: { readonly nowMs: number; readonly wallMs: number }): readonly Twin[];
}

const rememberMs = 300_000;
/** Limits the list, because any holder of the cluster's key could send packets with any id. */
const maxTwins = 100;

export function createTwins(): Twins {
  /** `seenMs` is on the monotonic clock. */
  const all = new Map<string, { readonly id: string; readonly addr: string; readonly seenMs: number }>();
  return {
    seen(id, addr, nowMs) {
      const key = `${id} ${addr}`;
      if (!all.has(key) && all.size >= maxTwins) return;
      all.set(key, { id, addr, seenMs: nowMs });
    },
    now({ nowMs, wallMs }) {
      for (const [key, { seenMs }] of all) if (nowMs - seenMs > rememberMs) all.delete(key);
      return [...all.values()].map(({ id, addr, seenMs }) => ({
        id,
        addr,
        at_ms: Math.round(wallMs - (nowMs - seenMs)),
      }));
    },
  };
}
