import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

/** What the tree has found at its start, and what `stellwerk doctor` has told it since. */
export function hostFaultFindings({ tree }: Pick<NodeFacts, 'tree'>): readonly Finding[] {
  if (tree.kind !== 'answers') return [];
  return (tree.faults ?? []).map(({ feature, detail, fix, stopsApps }) => ({
    ...declared('host-fault', { fix, stopsApps }),
    subject: feature,
    message: `On this host, ${detail}`,
  }));
}
