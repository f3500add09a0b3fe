import { type Output, withoutControls, writeRaw } from './guard.ts';

/** Prints what programs have logged. A terminal gets their colours, and a file or pipe the lines as they are. */
export function writeLogLines(stream: Output, lines: readonly string[], isJson: boolean): void {
  const shown = stream.isTTY ? lines.map(isJson ? withoutControls : harmless) : lines;
  if (lines.length > 0) writeRaw(stream, shown.map((line) => `${line}\n`).join(''));
}

/** Removes terminal control sequences, except colours. */
export function harmless(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is removed
  const clean = text.replace(/(\x1b\[[\d;]*m)|\x1b\[[\d;?]*[@-~]|[\x00-\x08\x0a-\x1f\x7f-\x9f]/g, '$1');
  return clean.includes('\x1b') ? `${clean}\x1b[0m` : clean;
}
