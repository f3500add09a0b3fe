import type { State } from '../decide/state.ts';

/** The shortest deadline of the state machine. */
const busyMs = 100;
/** Precise enough for deadlines of a minute or more. */
const idleMs = 5_000;

/** Time until the state machine needs its next tick. Waking the process costs far more than the tick itself. */
export function tickDelayMs({ phase, stable }: Pick<State, 'phase' | 'stable'>, nowMs: number): number {
  switch (phase.kind) {
    case 'unstable':
      return idleMs;
    case 'gathering':
      return busyMs;
    case 'following':
      return phase.wanted === null || phase.wanted.hash === stable ? idleMs : busyMs;
    case 'leading': {
      const isFetching = phase.fetches.length > 0 || Object.values(phase.resting).some((untilMs) => untilMs > nowMs);
      if (isFetching) return busyMs;
      return phase.running === null ? Math.min(idleMs, Math.max(1, phase.dueMs - nowMs)) : idleMs;
    }
    default:
      return phase satisfies never;
  }
}
