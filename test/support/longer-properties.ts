// Setup of the unit tests in `npm run fuzz`: repeats each property with new seeds for STELLWERK_FUZZ_MS. The first seed is
// STELLWERK_FUZZ_SEED.
import type * as fc from 'fast-check';
import { vi } from 'vitest';

vi.mock('fast-check', async (importOriginal) => {
  const original = await importOriginal<typeof import('fast-check')>();
  const first = Number(process.env.STELLWERK_FUZZ_SEED);
  const milliseconds = Number(process.env.STELLWERK_FUZZ_MS);

  const assert = async (property: fc.Property<unknown>, params?: fc.Parameters<unknown>): Promise<void> => {
    // The expected result belongs to that seed.
    if (params?.seed !== undefined) return original.assert(property, params);
    const until = Date.now() + milliseconds;
    for (let index = 0; index === 0 || Date.now() < until; index += 1)
      await original.assert(property, { ...params, seed: (first + index) | 0 });
  };
  return { ...original, assert };
});
