// Building blocks for the schemas of what a tree receives and stores.
import { isIP } from 'node:net';
import * as v from 'valibot';
import { whole } from '../../base/schema.ts';

/** Any other value than `true` counts as absent. */
export const mark = v.fallback(v.optional(v.literal(true)), undefined);

export const portNumber = whole(1, 65_535);

/** `what` completes "expected". */
export function textThat(holds: (text: string) => boolean, what: string): v.GenericSchema<string> {
  return v.pipe(v.string(`expected ${what}`), v.check(holds, `expected ${what}`));
}

/** It has no zone, which may contain any character. */
export const plainAddress = textThat((text) => isIP(text) !== 0 && !text.includes('%'), 'an IP address');
