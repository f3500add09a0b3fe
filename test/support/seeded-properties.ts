// Setup of all tests: properties use the same inputs in each run, so that a failure belongs to a change of the code. A
// failure prints the seed. `npm run fuzz` looks for further inputs (longer-properties.ts).
import { vi } from 'vitest';

const seed = 1;

vi.mock('fast-check', async (importOriginal) => {
  const original = await importOriginal<typeof import('fast-check')>();
  original.configureGlobal({ ...original.readConfigureGlobal(), seed });
  return original;
});
