import { routerSandbox } from '../../../src/apps/model/names.ts';
import { Meter } from '../charts/meter.tsx';
import type { Liveness, NodeOverview, Overview } from '../client/api.ts';
import { formatBytes, formatCpu, unknown } from '../common/format.ts';
import { Mark, type Tone } from '../common/mark.tsx';
import { hostHref } from '../navigation/host-href.ts';
import { Link } from '../navigation/link.tsx';

const states: Readonly<Record<Liveness, readonly [Tone, string]>> = {
  alive: ['good', 'up'],
  suspect: ['warn', 'not answering'],
  dead: ['bad', 'lost'],
};

export function Hosts({ overview }: { overview: Overview }) {
  return (
    <section aria-labelledby="hosts-title">
      <h2 id="hosts-title">Hosts</h2>
      <table class="nodes">
        <thead>
          <tr>
            <th scope="col">Host</th>
            <th scope="col">State</th>
            <th scope="col">CPU</th>
            <th scope="col">Memory</th>
            <th scope="col" class="number">
              Instances
            </th>
            <th scope="col">Version</th>
          </tr>
        </thead>
        {overview.nodes.map((node) => (
          <Row key={node.id} node={node} overview={overview} />
        ))}
      </table>
    </section>
  );
}

function Row({ node, overview: { self, problems } }: { node: NodeOverview; overview: Overview }) {
  const isLost = node.liveness === 'dead';
  const isTroubled = node.liveness === 'alive' && problems.some(({ host, app }) => host === node.hostname && !app);
  const isAgentDown = problems.some(({ kind, host }) => kind === 'agent-down' && host === node.hostname);
  const warning = isAgentDown ? 'agent down' : isTroubled && 'has a problem';
  const [tone, text] = warning ? (['warn', warning] as const) : states[node.liveness];
  const instances = node.containers.filter(({ phase, sandbox }) => phase === 'running' && sandbox !== routerSandbox);
  return (
    <tbody class={node.reachable ? undefined : 'unreachable'}>
      <tr>
        <th scope="row">
          {node.id === self && <Link href="/local/status">{node.hostname}</Link>}
          {node.id !== self && (isLost ? node.hostname : <a href={hostHref(node)}>{node.hostname}</a>)}
        </th>
        <td data-label="State">
          <Mark tone={tone} />
          {text}
        </td>
        {isLost ? <td colSpan={2} /> : <LoadCells node={node} />}
        <td data-label="Instances" class="number">
          {isLost ? unknown : instances.length}
        </td>
        <td data-label="Version" class="muted">
          {node.version ?? unknown}
        </td>
      </tr>
    </tbody>
  );
}

export function LoadCells({ node }: { node: NodeOverview }) {
  const { hostname, cpuShare, memoryUsedBytes: used, memoryTotalBytes: total } = node;
  return (
    <>
      <td data-label="CPU">
        <Meter share={cpuShare} text={formatCpu(cpuShare)} label={`CPU of ${hostname}`} />
      </td>
      <td data-label="Memory">
        <Meter
          share={used === null || !total ? null : used / total}
          text={`${formatBytes(used)} of ${formatBytes(total)}`}
          label={`Memory of ${hostname}`}
        />
      </td>
    </>
  );
}
