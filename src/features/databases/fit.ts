// After each start of PostgreSQL, its host compares the server with what the files need. So one check covers each way in
// which an image meets data. The other engines have their sort orders built in.

import type { ReleaseProcess } from '../../apps/model/release.ts';
import type { Misfit } from '../../base/codes.ts';
import { factsOf, serverImageOf } from './engines.ts';
import { postgres } from './postgres.ts';
import { scriptCall } from './scripts.ts';

export interface Fit {
  /** Whether clients may reach the server. */
  readonly isAdmitted: boolean;
  readonly misfit?: Misfit | undefined;
  /** When to compare again. Null: not before the next start. */
  readonly pauseMs: number | null;
}

const misfits: Readonly<Record<number, readonly [Misfit['code'], isAdmitted: boolean]>> = {
  10: ['other-collation', false],
  11: ['missing-extension', false],
  20: ['other-collation', true],
  21: ['missing-extension', true],
};
const startingCode = 30;
/** A replica may never accept the login. Missing knowledge must not keep it from becoming ready. */
const startMs = 45_000;
const givenUpMs = 600_000;
const maxTextLength = 300;
/** The comparison may rebuild all indexes. */
export const fitTimeoutMs = 24 * 3_600_000;

export function comparedImageOf(process: ReleaseProcess): string | undefined {
  return factsOf(process)?.engine === postgres.name ? serverImageOf(process) : undefined;
}

/** `serves`: clients reach the server already. `first`: no release has it yet, so a rebuild interrupts nobody. */
export type Occasion = 'serves' | 'first' | 'starts';

export function fitCall(image: string, port: number, occasion: Occasion): readonly string[] {
  return scriptCall({ engine: postgres, port }, 'fit', [image, occasion]);
}

/** `code` is that of `fitCall`, or null if the script has not come to its end. */
export function nextFit(before: Fit, code: number | null, output: string, ageMs: number): Fit {
  if (code === 0) return { isAdmitted: true, pauseMs: null };
  const found = misfits[code ?? 0];
  if (found !== undefined) {
    const text = (output.trim().split('\n').at(-1) ?? '').replace(/\p{Cc}/gu, ' ').slice(0, maxTextLength);
    return { isAdmitted: found[1], misfit: { code: found[0], text }, pauseMs: found[1] ? 60_000 : 5_000 };
  }
  if (before.misfit !== undefined) return before;
  if ((code === null || code === startingCode) && ageMs < startMs) return { ...before, pauseMs: 250 };
  return { isAdmitted: true, pauseMs: ageMs >= givenUpMs ? null : code === startingCode ? 500 : 60_000 };
}
