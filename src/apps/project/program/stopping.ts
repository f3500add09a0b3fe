// Decides how a program is stopped: with which signal, and how long it may take.
import { signalName, sigterm } from '../../../config/signal.ts';
import { durationText } from '../settings.ts';
import type { ProgramDraft } from './input.ts';

export interface Stopping {
  readonly signal: number;
  readonly withinMs: number;
}

/** Workers and databases need time to finish. */
export const usualStopMs = 10_000;

/** `usesSource` is false if the signal of the image is not meant for this program. */
export function stoppingOf(input: ProgramDraft, usesSource: boolean): Stopping {
  const { declared, source, own, settings, given } = input;
  const { keys } = declared;
  const chosen = [given('stop-signal', keys.stopSignal), [own.stopSignal, own.file] as const];
  const isChosen = chosen.some(([signal]) => signal != null);
  const ofSource = usesSource && !isChosen ? signalOfSource(input) : null;
  const signal = settings.pick('stop-signal', [...chosen, [ofSource, source.origin]], sigterm, signalName);
  if (signal !== sigterm && input.outdatedHosts.length > 0) {
    const key = keys.stopSignal ? 'stop-signal' : 'config';
    throw input.project.manifest.errorAt(
      declared.pathOf(key),
      `a stop signal needs a newer version of Stellwerk on ${input.outdatedHosts.join(', ')}; upgrade all hosts first`,
    );
  }
  const times = [given('stop-within', keys.stopWithin), [own.killTimeout, own.file] as const];
  return { signal, withinMs: settings.pick('stop-within', times, usualStopMs, durationText) };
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
