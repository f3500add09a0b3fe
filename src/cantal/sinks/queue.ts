/**
 * A queue of at most `max` lines for a receiver. If it is full, drops and counts the oldest lines that are not being
 * sent. Each block has one or more complete lines.
 */
export interface LineQueue {
  /** Includes lines that were taken but neither confirmed nor given back. */
  readonly size: number;
  /** Since the start. */
  readonly dropped: number;
  push(lines: readonly Uint8Array[], size?: 'limited' | 'unlimited'): void;
  /** Takes the oldest blocks, up to this many bytes but at least one block; null: the queue is empty. */
  take(maxBytes: number): readonly Uint8Array[] | null;
  /** Confirms the oldest unconfirmed result of take(). Returns its number of lines. */
  confirm(): number;
  /** Puts all lines that are being sent back at the front, because they may not have arrived. */
  giveBack(): void;
}

interface Block {
  readonly bytes: Uint8Array;
  readonly lines: number;
}

export function lineQueue(max: number): LineQueue {
  let waiting: Block[] = [];
  const taken: (readonly Block[])[] = [];
  let size = 0;
  let dropped = 0;
  return {
    get size() {
      return size;
    },
    get dropped() {
      return dropped;
    },
    push(lines, limit = 'limited') {
      const added = lines.map(blockOf);
      waiting = [...waiting, ...added];
      size += linesIn(added);
      if (limit === 'unlimited' || size <= max) return;
      const over = Math.min(linesIn(waiting), size - max);
      waiting = withoutFirstLines(waiting, over);
      size -= over;
      dropped += over;
    },
    take(maxBytes) {
      let length = 0;
      let count = 0;
      for (const { bytes } of waiting) {
        if (count > 0 && length + bytes.length > maxBytes) break;
        length += bytes.length;
        count += 1;
      }
      if (count === 0) return null;
      const blocks = waiting.splice(0, count);
      taken.push(blocks);
      return blocks.map(({ bytes }) => bytes);
    },
    confirm() {
      const lines = linesIn(taken.shift() ?? []);
      size -= lines;
      return lines;
    },
    giveBack() {
      waiting = [...taken.splice(0).flat(), ...waiting];
    },
  };
}

const newline = 0x0a;

function blockOf(bytes: Uint8Array): Block {
  let lines = 0;
  for (let at = bytes.indexOf(newline); at >= 0; at = bytes.indexOf(newline, at + 1)) lines += 1;
  return { bytes, lines };
}

function linesIn(blocks: readonly Block[]): number {
  return blocks.reduce((sum, { lines }) => sum + lines, 0);
}

function withoutFirstLines(blocks: readonly Block[], count: number): Block[] {
  let left = count;
  for (const [at, { bytes, lines }] of blocks.entries()) {
    if (left < lines) {
      let start = 0;
      for (let line = 0; line < left; line++) start = bytes.indexOf(newline, start) + 1;
      return [{ bytes: bytes.subarray(start), lines: lines - left }, ...blocks.slice(at + 1)];
    }
    left -= lines;
  }
  return [];
}
