// Decides how a program is stopped: with which signal, and how long it may take.

import type { ProgramDraft } from './input.ts';

export interface Stopping {
  readonly signal: number;
  readonly withinMs: number;
}

/** `usesSource` is false if the signal of the image is not meant for this program. */
export function stoppingOf(input: ProgramDraft, usesSource: boolean): Stopping {
  const { declared, source, own, choose } = input;
  const { keys } = declared;
  const isChosen = (keys.stopSignal ?? own.stopSignal) !== null;
  const ofSource = usesSource && !isChosen ? source.stopSignal : null;
  const signal = choose('stop-signal', [
    [own.stopSignal, own.file],
    [ofSource, source.origin],
  ]);
  return { signal, withinMs: choose('stop-within', [[own.killTimeout, own.file]]) };
}
