/** Pads the cells of each column to the same width. The last cell of a row may be wider than its column. */
export function aligned(
  rows: readonly (readonly string[])[],
  isRight: (column: number) => boolean = () => false,
  gap = '  ',
): readonly string[] {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [column, { length }] of row.entries()) {
      if (column < row.length - 1 || isRight(column)) widths[column] = Math.max(widths[column] ?? 0, length);
    }
  }
  const padded = (text: string, column: number): string =>
    isRight(column) ? text.padStart(widths[column] ?? 0) : text.padEnd(widths[column] ?? 0);
  return rows.map((row) => row.map(padded).join(gap).trimEnd());
}
