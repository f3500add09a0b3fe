// Waking an idle process costs more than most of its periodic work, so the timers of a tree fire together.

const idleTickMs = 1_000;
/** A timer can fire a little early. */
const slackMs = 20;

/** The time of the next common tick, on the clock of `performance.now()`. */
export function nextIdleTickMs(nowMs: number): number {
  return (Math.floor((nowMs + slackMs) / idleTickMs) + 1) * idleTickMs;
}
