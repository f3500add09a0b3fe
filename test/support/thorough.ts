import { longReason } from '../../scripts/tests/skipped.mjs';
import { skipped } from './skipped.ts';

/** Selects more seeds, sizes or distributions. `npm run test:long` sets the variable. */
export const isThorough = Boolean(process.env.STELLWERK_THOROUGH);

/** For skipIf(): a test of a further distribution or size, or one that needs an emulator. The summary lists it. */
export function longOnly(what: string): boolean {
  return skipped(isThorough, what, longReason);
}
