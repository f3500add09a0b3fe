import { formatProblem } from '../../config/problem.ts';
import type { NodeFacts } from './facts.ts';
import { instanceFindings } from './instances.ts';
import { killFindings } from './kills.ts';
import type { Finding } from './problem.ts';

/** A tree that starts again in place answers within a second. */
const silentMs = 5_000;

type Facts = Pick<NodeFacts, 'tree' | 'version' | 'nowMs' | 'verwalter' | 'apps'>;

export function treeFindings({ tree, version, nowMs, verwalter, apps }: Facts): readonly Finding[] {
  const held = apps?.held ?? null;
  const roleOf = (sandbox: string | null | undefined): string | null =>
    verwalter.roles.find(({ sandboxes }) => sandboxes.some((each) => each === sandbox))?.role ?? null;
  switch (tree.kind) {
    case 'absent':
      return [];
    case 'silent':
      return [treeSilent(tree.reason)];
    case 'answers':
      return [
        ...[...instanceFindings(tree.containers, nowMs, held), ...killFindings(tree.kills ?? [])].map((each) => ({
          ...each,
          role: roleOf(each.sandbox),
        })),
        ...tree.problems.map(
          (problem): Finding => ({
            kind: 'config-refused',
            severity: 'error',
            subject: `${problem.file} ${problem.key} ${problem.line}`,
            message: formatProblem(problem),
            file: problem.file,
            advice: 'Correct the file, then reload the tree: systemctl reload lithos-tree',
          }),
        ),
        ...(tree.version === version ? [] : [otherVersion(tree.version, version)]),
      ];
    default:
      return tree satisfies never;
  }
}

export function treeSilent(reason: string): Finding {
  return {
    kind: 'tree-silent',
    severity: 'error',
    message: `The tree of lithos does not answer: ${reason}`,
    afterMs: silentMs,
    advice: 'Instances keep running, but none is started or restarted. Start the tree: systemctl start lithos-tree',
  };
}

function otherVersion(tree: string, agent: string): Finding {
  return {
    kind: 'version-difference',
    severity: 'warning',
    subject: 'tree',
    message: `The tree has version ${tree}, the agent ${agent}`,
    // Packages restart one after the other.
    afterMs: 60_000,
    advice: 'Reload the tree, which does not disturb instances: systemctl reload lithos-tree',
  };
}
