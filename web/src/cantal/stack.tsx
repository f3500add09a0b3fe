import type { Column } from '../charts/plot-data.ts';
import { columnsOf } from './bands.ts';
import { surfaceOf, timeUnder, useCanvas } from './canvas.ts';
import type { Range } from './range.ts';

interface Props {
  /** Text alternative for screen readers. */
  readonly label: string;
  readonly times: readonly number[];
  /** Bottom to top. */
  readonly columns: readonly Column[];
  readonly range: Range;
  readonly format: (value: number | null) => string;
  /** A time to mark with a line. */
  readonly at: number | null;
  readonly onPoint: (time: number | null) => void;
  readonly onPick: (time: number) => void;
}

/** One per colour. */
export const maxAreas = 6;

/** A stacked area chart. */
export function Stack({ label, times, columns, range, format, at, onPoint, onPick }: Props) {
  const top = highestSum(times, columns);
  const canvas = useCanvas(
    (element) => drawStack(element, { times, columns, range, top }),
    [times, columns, range.from, range.to],
  );
  const isInside = at !== null && at >= range.from && at <= range.to;
  return (
    <div
      class="stack"
      onPointerMove={(event) => onPoint(timeUnder(event, range))}
      onPointerLeave={() => onPoint(null)}
      onPointerUp={(event) => onPick(timeUnder(event, range))}
    >
      <canvas ref={canvas} role="img" aria-label={label} />
      {top > 0 && <span class="peak">{format(top)}</span>}
      {isInside && (
        <span
          class="at"
          style={{ left: `${(100 * (at - range.from)) / (range.to - range.from)}%` }}
          aria-hidden="true"
        />
      )}
    </div>
  );
}

export function highestSum(times: readonly number[], columns: readonly Column[]): number {
  return times.reduce(
    (highest, _, index) =>
      Math.max(
        highest,
        columns.reduce((sum, column) => sum + (column[index] ?? 0), 0),
      ),
    0,
  );
}

type Drawn = Pick<Props, 'times' | 'columns' | 'range'> & { readonly top: number };

function drawStack(canvas: HTMLCanvasElement, { times, columns, range, top }: Drawn): void {
  const surface = surfaceOf(canvas);
  if (surface === null || top <= 0) return;
  const { context, width, height } = surface;
  const heights = new Array<number>(width).fill(0);
  for (const [line, column] of columns.entries()) {
    context.fillStyle = surface.colour(`--line-${(line % maxAreas) + 1}`);
    for (const [x, value] of columnsOf(times, column, range, width).entries()) {
      const below = heights[x] ?? 0;
      const high = ((value ?? 0) / top) * height;
      context.fillRect(x, height - below - high, 1, high);
      heights[x] = below + high;
    }
  }
}
