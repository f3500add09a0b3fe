/**
 * A queue of lines for a receiver with at most `most` entries. If it is full, drops and counts the oldest lines that
 * are not being sent.
 */
export interface LineQueue {
  /** Includes lines that were taken but neither confirmed nor given back. */
  readonly size: number;
  /** Since the start. */
  readonly dropped: number;
  push(lines: readonly string[], size?: 'limited' | 'unlimited'): void;
  /** Takes the oldest lines, up to this many characters but at least one line; null: the queue is empty. */
  take(characters: number): readonly string[] | null;
  /** Confirms the first of the lines that are being sent. */
  confirm(): void;
  /** Puts all lines that are being sent back at the front, because they may not have arrived. */
  giveBack(): void;
}

export function lineQueue(most: number): LineQueue {
  let waiting: string[] = [];
  let taken: readonly (readonly string[])[] = [];
  let dropped = 0;
  const onTheWay = (): number => taken.reduce((sum, lines) => sum + lines.length, 0);
  return {
    get size() {
      return waiting.length + onTheWay();
    },
    get dropped() {
      return dropped;
    },
    push(lines, size = 'limited') {
      const all = [...waiting, ...lines];
      const over = size === 'unlimited' ? 0 : Math.min(all.length, Math.max(0, all.length + onTheWay() - most));
      waiting = all.slice(over);
      dropped += over;
    },
    take(characters) {
      let length = 0;
      let count = 0;
      for (const line of waiting) {
        if (count > 0 && length + line.length > characters) break;
        length += line.length;
        count += 1;
      }
      if (count === 0) return null;
      const lines = waiting.splice(0, count);
      taken = [...taken, lines];
      return lines;
    },
    confirm() {
      taken = taken.slice(1);
    },
    giveBack() {
      waiting = [...taken.flat(), ...waiting];
      taken = [];
    },
  };
}
