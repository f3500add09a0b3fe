import type { NodeFacts } from './facts.ts';
import type { Finding } from './problem.ts';

/** What the tree has found at its start, and what `stellwerk doctor` has told it since. */
export function hostFaultFindings({ tree }: Pick<NodeFacts, 'tree'>): readonly Finding[] {
  if (tree.kind !== 'answers') return [];
  return (tree.faults ?? []).map(({ feature, detail, fix, stopsApps }) => ({
    kind: 'host-fault',
    severity: stopsApps ? 'error' : 'warning',
    subject: feature,
    message: `On this host, ${detail}`,
    advice: `Fix: ${fix}. Then run stellwerk doctor there as root, which checks again.`,
  }));
}
