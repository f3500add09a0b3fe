// Signals as configs and OCI images name them: SIGINT, INT, 2 or SIGRTMIN+3 (signal(7)).
import { constants } from 'node:os';
import { scalar } from './schema.ts';

const named: ReadonlyMap<string, number> = new Map(Object.entries(constants.signals));
/** glibc reserves 32 and 33. */
const realTime = { first: 34, last: 64 } as const;

export const sigterm = constants.signals.SIGTERM;

/** Null: the text names no signal that can end a program. */
export function parseStopSignal(text: string): number | null {
  const name = text.toUpperCase().replace(/^(?!SIG)/, 'SIG');
  const [, offset] = /^SIGRTMIN(\+\d+|)$/.exec(name) ?? [];
  const [, back] = /^SIGRTMAX(-\d+|)$/.exec(name) ?? [];
  if (offset !== undefined) return realTimeOrNull(realTime.first + Number(offset));
  if (back !== undefined) return realTimeOrNull(realTime.last + Number(back));
  const number = /^\d+$/.test(text) ? Number(text) : (named.get(name) ?? 0);
  if (number === constants.signals.SIGSTOP) return null;
  return [...named.values()].includes(number) ? number : realTimeOrNull(number);
}

function realTimeOrNull(number: number): number | null {
  return number >= realTime.first && number <= realTime.last ? number : null;
}

export function signalName(number: number): string {
  return [...named].find(([, each]) => each === number)?.[0] ?? `SIGRTMIN+${number - realTime.first}`;
}

export const stopSignal = scalar('a signal other than SIGSTOP, such as SIGINT or SIGQUIT', parseStopSignal);
