import { createHash } from 'node:crypto';

/** SHA-256 of the scheduler that `stellwerk setup` of version 0.1.0 wrote. It starts nothing, so it would block apps. */
const placeholder = '50424f6318a87161a016107ef42c340f8c3d207b0708c918e16eccb06e6c3ff8';

export function isPlaceholderScheduler(source: Uint8Array): boolean {
  return createHash('sha256').update(source).digest('hex') === placeholder;
}
