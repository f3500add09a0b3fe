// Lets tests shorten the long periods for which a daemon waits before it acts. Time limits and leases are never scaled: a
// busy machine would miss the former, and the latter are safe only if all hosts agree on their length.

/** Reads STELLWERK_TEST_TIME_SCALE. */
export function parseTimeScale(text: string | undefined): number {
  const scale = Number(text || 1);
  if (scale > 0 && scale <= 1) return scale;
  throw new Error(`STELLWERK_TEST_TIME_SCALE is "${text}"; unset it, or give a number above 0 and at most 1`);
}

export const timeScale = parseTimeScale(globalThis.process?.env.STELLWERK_TEST_TIME_SCALE);

export function scaled(ms: number): number {
  return Math.ceil(ms * timeScale);
}
