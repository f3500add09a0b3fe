import { useMarks } from '../charts/chart-marks.tsx';
import { Plot } from '../charts/plot.tsx';
import type { Column } from '../charts/plot-data.ts';
import { useMoment } from './moment.ts';
import type { Range } from './range.ts';
import type { Unit } from './units.ts';
import { zoomTo } from './zoom.tsx';

export interface ChartLine {
  readonly label: string;
  readonly column: Column;
  /** Default: by its position. */
  readonly colour?: string;
  readonly dash?: readonly number[];
}

interface Props {
  readonly title: string;
  readonly times: readonly number[];
  readonly lines: readonly ChartLine[];
  readonly range: Range;
  readonly unit: Unit;
  /** For the only chart on a page. */
  readonly tall?: boolean;
}

/** Custom properties from style.css. Lines with many samples are solid, because dashes would flicker. */
const colours = ['--line-1', '--line-2', '--line-3', '--line-4', '--line-5', '--line-6'] as const;
/** One dash pattern per cycle through the colours. */
const dashes = [[], [6, 3], [2, 3]] as const;

export function Chart({ title, times, lines, range, unit, tall }: Props) {
  return (
    <Plot
      title={title}
      timestamps={times}
      range={range}
      at={useMoment()}
      marks={useMarks()}
      threshold={null}
      lines={lines.map((line, index) => ({
        colour: colours[index % colours.length] ?? '--line-1',
        dash: dashes[Math.floor(index / colours.length) % dashes.length] ?? [],
        stepped: false,
        ...line,
      }))}
      format={unit.format}
      axis={unit}
      onZoom={zoomTo}
      {...(tall && { tall })}
    />
  );
}
