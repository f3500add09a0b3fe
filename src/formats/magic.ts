// Binary files begin with seven letters and the number of their format.
import { formats, knownFormat } from './table.ts';

const letters = { archive: 'STWARCH', history: 'STWHIST', recording: 'SWROUND' } as const;
export const magicBytes = 8;

export function magicOf(format: keyof typeof letters): string {
  return `${letters[format]}${formats[format].number}`;
}

/** Throws `NewerFormat` for a file that begins with a higher number. Its reader reports any other start as damage. */
export function refuseNewerMagic(format: keyof typeof letters, start: Buffer): void {
  const text = start.toString('latin1', 0, magicBytes);
  const found = text.startsWith(letters[format]) ? Number(text.slice(letters[format].length)) : 0;
  if (found > 0) knownFormat(format, found);
}
