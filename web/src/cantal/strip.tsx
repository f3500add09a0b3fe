import { useRef } from 'preact/hooks';
import type { Column } from '../charts/plot-data.ts';
import { bandOf, columnsOf } from './bands.ts';
import { surfaceOf, timeUnder, useCanvas } from './canvas.ts';
import type { Range } from './range.ts';

interface Props {
  /** Text alternative for screen readers. */
  readonly label: string;
  readonly times: readonly number[];
  readonly values: Column;
  readonly range: Range;
  readonly edges: readonly number[];
  /** Called with the time under the pointer, or null when it leaves. */
  readonly onPoint?: (time: number | null) => void;
  /** Called with the range selected by dragging. */
  readonly onZoom?: (range: Range) => void;
  /** Called with the clicked time. */
  readonly onPick?: ((time: number) => void) | undefined;
  /** A time to mark with a line. */
  readonly at?: number | null;
}

/** A shorter drag counts as a click. */
const narrowestPx = 6;
const bandCount = 6;

/**
 * A horizon chart: colour shows the band of a value, and height its position in the band. Idle and busy hosts differ at
 * a glance, and small changes stay visible on both.
 */
export function Strip({ label, times, values, range, edges, onPoint, onZoom, onPick, at = null }: Props) {
  const start = useRef<number | null>(null);
  const canvas = useCanvas(
    (element) => drawStrip(element, { times, values, range, edges }),
    [times, values, range.from, range.to, edges],
  );
  const timeAt = (event: PointerEvent) => timeUnder(event, range);
  const inside = at !== null && at >= range.from && at <= range.to;
  return (
    <div
      class={onPick ? 'strip pick' : 'strip'}
      onPointerMove={onPoint && ((event) => onPoint(timeAt(event)))}
      onPointerLeave={onPoint && (() => onPoint(null))}
      onPointerDown={
        onZoom &&
        ((event) => {
          start.current = timeAt(event);
        })
      }
      onPointerUp={
        onZoom &&
        ((event) => {
          const [from, to] = [start.current ?? 0, timeAt(event)].sort((a, b) => a - b) as [number, number];
          const wide = ((to - from) / (range.to - range.from)) * event.currentTarget.clientWidth > narrowestPx;
          if (start.current !== null) wide ? onZoom({ from, to }) : onPick?.(to);
          start.current = null;
        })
      }
    >
      <canvas ref={canvas} role="img" aria-label={label} />
      {inside && (
        <span
          class="at"
          style={{ left: `${(100 * (at - range.from)) / (range.to - range.from)}%` }}
          aria-hidden="true"
        />
      )}
    </div>
  );
}

type Drawn = Pick<Props, 'times' | 'values' | 'range' | 'edges'>;

function drawStrip(canvas: HTMLCanvasElement, { times, values, range, edges }: Drawn): void {
  const surface = surfaceOf(canvas);
  if (surface === null) return;
  const { context, width, height } = surface;
  const colours = Array.from({ length: bandCount }, (_, band) => surface.colour(`--band-${band + 1}`));
  const colourOf = (band: number) => colours[Math.min(band, bandCount - 1)] ?? '';
  for (const [x, value] of columnsOf(times, values, range, width).entries()) {
    if (value === null) continue;
    const { band, share } = bandOf(value, edges);
    if (band > 0) {
      context.fillStyle = colourOf(band - 1);
      context.fillRect(x, 0, 1, height);
    }
    const high = Math.max(value > 0 ? 1 : 0, Math.round(share * height));
    context.fillStyle = colourOf(band);
    context.fillRect(x, height - high, 1, high);
  }
}
