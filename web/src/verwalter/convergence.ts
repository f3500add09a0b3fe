import type { NodeOverview, Overview } from '../client/api.ts';

/** A node's progress in applying the leader's schedule. */
export type Progress = 'converged' | 'rendering' | 'failed' | 'fetching' | 'unreachable' | 'none';

export interface Convergence {
  readonly node: NodeOverview;
  readonly progress: Progress;
}

/** Worst first, then by name. */
const order: readonly Progress[] = ['unreachable', 'failed', 'none', 'fetching', 'rendering', 'converged'];

export function convergenceOf({ nodes, schedule, leaderId }: Overview): readonly Convergence[] {
  // The target is the leader's schedule, or this node's if there is no leader.
  const wanted = nodes.find(({ id }) => id === leaderId)?.scheduleHash ?? schedule?.hash ?? null;
  return nodes
    .map((node) => ({ node, progress: progressOf(node, wanted) }))
    .sort(
      (a, b) => order.indexOf(a.progress) - order.indexOf(b.progress) || (a.node.hostname < b.node.hostname ? -1 : 1),
    );
}

function progressOf(node: NodeOverview, wanted: string | null): Progress {
  if (!node.reachable) return 'unreachable';
  if (node.failedRoles.length > 0) return 'failed';
  if (wanted === null || node.scheduleHash === null) return 'none';
  if (node.scheduleHash !== wanted) return 'fetching';
  return node.renderedHash === wanted ? 'converged' : 'rendering';
}
