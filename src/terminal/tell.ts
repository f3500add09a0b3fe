import { plainText } from './plain.ts';

/** Writes to standard error, which leaves standard output to the result. */
export function tell(...lines: readonly string[]): void {
  process.stderr.write(plainText(lines));
}

export function warn(...texts: readonly string[]): void {
  tell(...texts.map((text) => `warning: ${text}`));
}
