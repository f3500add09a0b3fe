import './cluster.css';
import type { ComponentChildren } from 'preact';
import { currentOf, type HeldPlot, type PlotData } from '../charts/plot-data.ts';
import type { Overview } from '../client/api.ts';
import { formatCount } from '../common/format.ts';
import { Mark, type Tone } from '../common/mark.tsx';
import { fitOf, type MatrixRow } from './matrix.ts';

interface Props {
  readonly overview: Overview;
  readonly matrix: readonly MatrixRow[];
  readonly plots: PlotData;
}

export function Summary({ overview, matrix, plots }: Props) {
  const alive = overview.nodes.filter((node) => node.liveness === 'alive').length;
  const leader = overview.nodes.find((node) => node.id === overview.leaderId);
  return (
    <dl class="summary">
      <ServiceTiles matrix={matrix} plots={plots} />
      <Tile term="Hosts" value={`${alive}`} tone={worstLiveness(overview)}>
        alive of {overview.nodes.length}
      </Tile>
      <Tile term="Leader" value={leader?.hostname ?? 'none'} tone={leader ? undefined : 'bad'}>
        {leader ? `epoch ${overview.epoch}` : 'an election is under way'}
      </Tile>
    </dl>
  );
}

export function ServiceTiles({ matrix, plots }: Omit<Props, 'overview'>) {
  return (
    <>
      {plots.plots.map((plot, index) => (
        <PlotTile key={index} plot={plot} times={plots.timestamps} />
      ))}
      {matrix.map(({ process, total }) => (
        <Tile
          key={process}
          term={process}
          value={`${total.running}`}
          tone={fitOf(total) === 'missing' ? 'warn' : undefined}
        >
          {total.wanted === null ? 'running, no schedule yet' : `running of ${total.wanted} wanted`}
        </Tile>
      ))}
    </>
  );
}

/** Shows a single figure for comparison with the plot's threshold. */
function PlotTile({ plot: { title, threshold, lines }, times }: { plot: HeldPlot; times: readonly number[] }) {
  const [line, ...others] = lines;
  if (threshold === null || line === undefined || others.length > 0) return null;
  const value = currentOf(times, line.column);
  return (
    <Tile term={title} value={formatCount(value)}>
      {value === null ? 'no current figure; ' : value >= threshold ? 'above ' : 'below '}
      the threshold {value === null ? 'is' : 'of'} {formatCount(threshold)}
    </Tile>
  );
}

function worstLiveness({ nodes }: Overview): Tone | undefined {
  if (nodes.some((node) => node.liveness === 'dead')) return 'bad';
  return nodes.some((node) => node.liveness === 'suspect') ? 'warn' : undefined;
}

interface TileProps {
  readonly term: string;
  readonly value: string;
  readonly tone?: Tone | undefined;
  readonly children: ComponentChildren;
}

function Tile({ term, value, tone, children }: TileProps) {
  return (
    <div>
      <dt>{term}</dt>
      <dd>
        <strong>
          {tone && <Mark tone={tone} />}
          {value}
        </strong>
        <span class="muted">{children}</span>
      </dd>
    </div>
  );
}
