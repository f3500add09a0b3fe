import { type Output, writeRaw } from './guard.ts';
import { plain } from './plain.ts';

/** A line of a terminal that is redrawn in place. */
export interface ProgressLine {
  /** False if the stream is no terminal. Nothing is written then, and the caller may print whole lines instead. */
  readonly isLive: boolean;
  /** Replaces the line. */
  show(text: string): void;
  /** Removes the line. Call it before other output. */
  clear(): void;
}

const eraseLine = '\r\x1b[K';

export function progressLine(stream: Output, isWanted = true): ProgressLine {
  const isLive = isWanted && stream.isTTY === true;
  let isShown = false;
  return {
    isLive,
    show(text) {
      if (!isLive) return;
      // A line that wraps cannot be erased.
      writeRaw(stream, eraseLine + plain(text).slice(0, (stream.columns || 80) - 1));
      isShown = true;
    },
    clear() {
      if (isShown) writeRaw(stream, eraseLine);
      isShown = false;
    },
  };
}
