// Setup of all tests: properties use the same inputs in each run, so that a failure belongs to a change of the code. A
// failure prints the seed. `npm run fuzz` looks for further inputs (longer-properties.ts).
import type * as fc from 'fast-check';
import { vi } from 'vitest';

vi.mock('fast-check', async (importOriginal) => {
  const original = await importOriginal<typeof import('fast-check')>();
  original.configureGlobal({ ...original.readConfigureGlobal(), seed: 1 });
  const asksForMore = ['STELLWERK_THOROUGH', 'STELLWERK_RUNS', 'PROPERTY_RUNS', 'FC_RUNS'];
  if (asksForMore.some((name) => process.env[name])) return original;

  /** Makes a quarter of the runs of a property, but at least the usual hundred. */
  const assert = (property: fc.Property<unknown>, params: fc.Parameters<unknown> = {}) => {
    const { numRuns = 100 } = params;
    return original.assert(property, { ...params, numRuns: Math.max(Math.min(numRuns, 100), Math.ceil(numRuns / 4)) });
  };
  return { ...original, assert };
});
