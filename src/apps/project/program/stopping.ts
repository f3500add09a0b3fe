// Decides how a program is stopped: with which signal, and how long it may take.

import { signalName, sigterm } from '../../../config/signal.ts';
import { upgradeText } from '../upgrade-text.ts';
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
  const ofSource = usesSource && !isChosen ? signalOfSource(input) : null;
  const signal = choose('stop-signal', [
    [own.stopSignal, own.file],
    [ofSource, source.origin],
  ]);
  if (signal !== sigterm && input.outdatedHosts.length > 0) {
    const key = keys.stopSignal ? 'stop-signal' : 'config';
    throw input.project.manifest.errorAt(declared.pathOf(key), upgradeText('a stop signal', input.outdatedHosts));
  }
  return { signal, withinMs: choose('stop-within', [[own.killTimeout, own.file]]) };
}

/** A project that older hosts could run must stay deployable until all are upgraded. */
function signalOfSource({ declared, source, outdatedHosts, warn }: ProgramDraft): number | null {
  const { stopSignal = null } = source;
  if (stopSignal === null || stopSignal === sigterm || outdatedHosts.length === 0) return stopSignal;
  warn(
    `${declared.name} is stopped with SIGTERM, but its image asks for ${signalName(stopSignal)}. ` +
      `Upgrade Stellwerk on ${outdatedHosts.join(', ')}, then deploy again.`,
  );
  return null;
}
