import { plainText } from '../../terminal/plain.ts';
import type { NamedHost } from './refusals.ts';

/** Prints a line of a host. */
export type Say = (text: string) => void;

export function print(...lines: readonly string[]): void {
  process.stdout.write(plainText(lines));
}

/** Lines of several hosts interleave, so each begins with the name of its host. */
export function sayer({ hostname }: NamedHost, all: readonly NamedHost[]): Say {
  const prefix = `${hostname}:`.padEnd(Math.max(...all.map((host) => host.hostname.length)) + 2);
  return (text) => print(...text.split('\n').map((line) => prefix + line));
}
