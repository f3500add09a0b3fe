import { aligned } from '../../terminal/table.ts';
import { datasetText } from './dataset-text.ts';
import type { Explained, ExplainedNode } from './explain.ts';

/** The scheduler library uses this key for reasons that apply to all nodes, such as unplaced instances. */
const everyNode = '*';

/** The text output of `verwalter explain`. `node` selects one node; null selects all. */
export function explainText(explained: Explained, node: string | null, nowMs: number): string {
  const { role, hash, timestamp, changes, missing } = explained;
  const nodes = Object.entries(explained.nodes).filter(([host]) => node === null || host === node);
  const hosts = nodes.filter(([host]) => host !== everyNode);
  const placed = hosts.filter(([, each]) => each.placed).length;
  const age = Math.max(0, Math.round((nowMs - timestamp) / 1000));
  const parts = [
    `role ${oneLine(role)}: on ${placed} of ${hosts.length} host${hosts.length === 1 ? '' : 's'}, by schedule ${hash.slice(0, 8)} of ${new Date(timestamp).toISOString()} (confirmed ${age} s ago)`,
    table(['HOST', 'PLACED', 'INSTANCES', 'SCORES', 'REASONS'], nodes.flatMap(nodeRows)),
    metricsText(explained, node),
  ];
  const unknown = missing.filter((host) => node === null || host === node);
  if (unknown.length > 0)
    parts.push(`no metrics of ${oneLine(unknown.join(', '))}: unknown to the scheduler, not zero`);
  if (changes.length > 0)
    parts.push(['changed with this schedule:', ...changes.map((each) => `  ${oneLine(each)}`)].join('\n'));
  return `${parts.join('\n\n')}\n`;
}

function nodeRows([host, node]: readonly [string, ExplainedNode]): readonly (readonly string[])[] {
  const reasons = node.reasons.length === 0 ? ['(the scheduler gave none)'] : node.reasons;
  const names = host === everyNode ? ['(all)', '-'] : [host, node.placed ? 'yes' : 'no'];
  const first = [...names, numbers(node.instances, ' × '), numbers(node.scores, ' ')];
  return reasons.map((reason, index) => (index === 0 ? [...first, reason] : ['', '', '', '', reason]));
}

function metricsText({ metrics }: Explained, node: string | null): string {
  if (metrics === null) return 'metrics: only the leader has them; ask it with --url http://LEADER:PORT';
  const rows = Object.entries(metrics)
    .filter(([host]) => node === null || host === node)
    .flatMap(([host, rules]) => Object.entries(rules).map(([rule, dataset]) => [host, rule, datasetText(dataset)]));
  return rows.length === 0 ? 'metrics: the scheduler looked at none' : table(['HOST', 'METRIC', 'VALUE'], rows);
}

function numbers(named: Readonly<Record<string, number>>, between: string): string {
  const all = Object.entries(named).map(([name, value]) => `${name}${between}${Number(value.toPrecision(6))}`);
  return all.length === 0 ? '-' : all.join(', ');
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return aligned([head, ...rows].map((row) => row.map(oneLine))).join('\n');
}

/** Scheduler output must not be able to move the terminal's cursor. */
function oneLine(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: removes control characters
  return text.replaceAll(/[\x00-\x1f\x7f-\x9f]+/g, ' ');
}
