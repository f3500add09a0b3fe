import { type ClusterImage, isPending, type NodeView, stateText } from '../api.ts';
import type { TicketFields } from '../trust/ticket.ts';

/** How many nodes must have the image. `safe`: every piece is on two nodes. */
export type Wait = 'all' | 'safe' | number;

export interface Outcome {
  readonly kind: 'done' | 'failed' | 'pending';
  readonly ready: number;
  /** Nodes whose retention rules do not want the image are not counted. */
  readonly total: number;
  /** The other nodes, each with its state and reason. */
  readonly others: readonly string[];
}

type Own = Pick<TicketFields, 'id' | 'time' | 'mode'>;

/** Nodes count by the id of their image, because another upload may have taken the path. */
export function outcomeOf({ nodes, safe }: Pick<ClusterImage, 'nodes' | 'safe'>, ticket: Own, wait: Wait): Outcome {
  const judged = nodes.map((node) => ({ node, ...judge(node, ticket) }));
  const count = (kind: Judgement['kind']): number => judged.filter((each) => each.kind === kind).length;
  const [ready, pending, failed] = [count('ready'), count('pending'), count('failed')];
  const total = ready + pending + failed;
  const others = judged
    .filter(({ kind, node }) => (kind !== 'ready' || node.reason !== null) && !node.isElsewhere)
    .map(({ node, text }) => `${node.host} ${text}`);
  const isDone =
    ready >= (typeof wait === 'number' ? wait : Math.max(1, total)) || (wait === 'safe' && safe && failed === 0);
  // With a number, the missing nodes may still join.
  const hasFailed = pending === 0 && (failed > 0 || total === 0);
  return { kind: isDone ? 'done' : hasFailed ? 'failed' : 'pending', ready, total, others };
}

interface Judgement {
  readonly kind: 'ready' | 'pending' | 'failed' | 'unwanted';
  readonly text: string;
}

function judge(node: NodeView, { id, time, mode }: Own): Judgement {
  const text = stateText(node);
  if (node.id !== id && node.state !== 'conflict') {
    if (node.time < time)
      return { kind: isPending(node.state) ? 'pending' : 'failed', text: `follows an older upload: ${text}` };
    return {
      kind: 'failed',
      text: `follows a newer ${node.id === '' ? 'removal' : 'upload'} by ${node.signer} of ${new Date(node.time).toISOString()}`,
    };
  }
  if (node.state === 'removed') return { kind: mode === 'remove' ? 'ready' : 'unwanted', text };
  return { kind: node.state === 'ready' ? 'ready' : isPending(node.state) ? 'pending' : 'failed', text };
}
