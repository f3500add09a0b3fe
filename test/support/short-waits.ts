export const timeScale = 0.1;

/** The environment of a daemon whose long waiting periods a test must sit out. See src/base/time-scale.ts. */
export const shortWaits = { STELLWERK_TEST_TIME_SCALE: String(timeScale) } as const;
