/**
 * A queue of at most `most` lines for a receiver. If it is full, drops and counts the oldest lines that are not being
 * sent. Each string is a block of one or more complete lines.
 */
export interface LineQueue {
  /** Includes lines that were taken but neither confirmed nor given back. */
  readonly size: number;
  /** Since the start. */
  readonly dropped: number;
  push(lines: readonly string[], size?: 'limited' | 'unlimited'): void;
  /** Takes the oldest blocks, up to this many characters but at least one block; null: the queue is empty. */
  take(characters: number): readonly string[] | null;
  /** Confirms the oldest unconfirmed result of take(). Returns its number of lines. */
  confirm(): number;
  /** Puts all lines that are being sent back at the front, because they may not have arrived. */
  giveBack(): void;
}

interface Block {
  readonly text: string;
  readonly lines: number;
}

export function lineQueue(most: number): LineQueue {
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
      if (limit === 'unlimited' || size <= most) return;
      const over = Math.min(linesIn(waiting), size - most);
      waiting = withoutFirstLines(waiting, over);
      size -= over;
      dropped += over;
    },
    take(characters) {
      let length = 0;
      let count = 0;
      for (const { text } of waiting) {
        if (count > 0 && length + text.length > characters) break;
        length += text.length;
        count += 1;
      }
      if (count === 0) return null;
      const blocks = waiting.splice(0, count);
      taken.push(blocks);
      return blocks.map(({ text }) => text);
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

function blockOf(text: string): Block {
  let lines = 0;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) lines += 1;
  return { text, lines };
}

function linesIn(blocks: readonly Block[]): number {
  return blocks.reduce((sum, { lines }) => sum + lines, 0);
}

function withoutFirstLines(blocks: readonly Block[], count: number): Block[] {
  let left = count;
  for (const [at, { text, lines }] of blocks.entries()) {
    if (left < lines) return [blockOf(text.split('\n').slice(left).join('\n')), ...blocks.slice(at + 1)];
    left -= lines;
  }
  return [];
}
