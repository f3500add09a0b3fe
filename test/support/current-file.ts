// Setup of all tests: names the test file for skipped.ts. Benchmarks use that module too, so it cannot import Vitest.
import { relative } from 'node:path';
import { expect } from 'vitest';

process.env.STELLWERK_TEST_FILE = relative('.', expect.getState().testPath ?? '');
