import { usePlots } from '../charts/plot-poll.ts';
import { member } from '../client/json.ts';
import { nowOf, useLive } from '../client/live.ts';
import { Containers } from '../containers/containers.tsx';
import { Header } from '../navigation/header.tsx';
import { ActingContext, PressedList } from '../verwalter/roles/press-button.tsx';
import { readDecision } from './decision.ts';
import { scheduleMatrix } from './matrix.ts';
import { Nodes } from './nodes.tsx';
import { Schedule } from './schedule.tsx';
import { Summary } from './summary.tsx';

export function ClusterPage() {
  const live = useLive();
  const isLive = live.connection.kind === 'live';
  const { overview } = live;
  const plots = usePlots(isLive, member(overview?.schedule?.data, 'plots'));
  const now = nowOf(live);
  const matrix = overview === null ? [] : scheduleMatrix(overview.nodes, overview.schedule?.data ?? null);

  return (
    <ActingContext.Provider value={{ leader: overview?.leaderId ?? null }}>
      <Header title="Cluster" live={live} />
      {overview === null ? (
        <main class="empty">
          <p>Waiting for the first overview from this host’s agent…</p>
        </main>
      ) : (
        <main class={isLive ? undefined : 'stale'}>
          <Summary overview={overview} matrix={matrix} plots={plots} />
          <Nodes overview={overview} now={now} />
          <Schedule overview={overview} decision={readDecision(overview.schedule?.data)} matrix={matrix} now={now} />
          <Containers nodes={overview.nodes} matrix={matrix} now={now} />
        </main>
      )}
      <PressedList />
    </ActingContext.Provider>
  );
}
