import { optional, record, required } from '../../config/record.ts';
import { integer, matching } from '../../config/schema.ts';
import { volumeIdPattern } from '../volumes/record.ts';

/** An entry of `volumes` in a process config. */
export const volumeIdentity = record('the identity of a volume', {
  id: required(matching(volumeIdPattern, 'up to 64 letters, digits, _ and -')),
  generation: required(integer({ min: 1, max: Number.MAX_SAFE_INTEGER })),
  used: optional(integer({ min: 0, max: Number.MAX_SAFE_INTEGER }), 0),
  lease: optional(matching(volumeIdPattern, 'up to 64 letters, digits, _ and -'), undefined),
});
