/** The one stretch in which two lists differ: `removed` items at `start` give way to `added` new ones. */
export interface ListChange {
  readonly start: number;
  readonly removed: number;
  readonly added: number;
}

export function listChange(before: readonly string[], after: readonly string[]): ListChange {
  const shorter = Math.min(before.length, after.length);
  let [start, tail] = [0, 0];
  while (start < shorter && before[start] === after[start]) start += 1;
  while (start + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail += 1;
  return { start, removed: before.length - start - tail, added: after.length - start - tail };
}
