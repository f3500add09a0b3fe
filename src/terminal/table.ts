type Row = readonly string[];

export interface Layout {
  /** Whether a column is aligned to the right. */
  readonly isRight?: (column: number) => boolean;
  readonly gap?: string;
}

/** Formats rows as lines with aligned columns. */
export function aligned(rows: readonly Row[], { isRight, gap = '  ' }: Layout = {}): readonly string[] {
  return paddedCells(rows, isRight).map((row) => row.join(gap).trimEnd());
}

/** Pads the cells of each column to the same width. The last cell of a row may be wider than its column. */
export function paddedCells(rows: readonly Row[], isRight: Layout['isRight'] = () => false): readonly Row[] {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [column, { length }] of row.entries()) {
      if (column < row.length - 1 || isRight(column)) widths[column] = Math.max(widths[column] ?? 0, length);
    }
  }
  const padded = (text: string, column: number): string =>
    isRight(column) ? text.padStart(widths[column] ?? 0) : text.padEnd(widths[column] ?? 0);
  return rows.map((row) => row.map(padded));
}
