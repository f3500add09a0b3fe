/**
 * Everything that a state machine may know of the outside in one step. The machines have no clock and no randomness of
 * their own.
 */
export interface Env {
  /** Milliseconds on a monotonic clock with an arbitrary start. All timers use it. */
  readonly nowMs: number;
  /** Milliseconds since the epoch on this node's clock. Only for measuring how far clocks differ. */
  readonly wallMs: number;
  /** Uniform in [0, 1). */
  random(): number;
}

export function uniform(env: Env, from: number, below: number): number {
  return from + env.random() * (below - from);
}

/** A random element; null if the list is empty. */
export function pick<T>(env: Env, list: readonly T[]): T | null {
  return list[Math.floor(env.random() * list.length)] ?? null;
}

/** Up to `count` different elements in random order (partial Fisher–Yates shuffle). */
export function sample<T>(env: Env, list: readonly T[], count: number): T[] {
  const rest = [...list];
  const taken: T[] = [];
  while (taken.length < count && rest.length > 0) {
    const index = Math.floor(env.random() * rest.length);
    const last = rest.length - 1;
    const chosen = rest[index] as T;
    rest[index] = rest[last] as T;
    rest.length = last;
    taken.push(chosen);
  }
  return taken;
}
