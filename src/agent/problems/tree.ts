import { basename } from 'node:path';
import { sandboxOf } from '../../apps/model/names.ts';
import { type ConfigProblem, formatProblem } from '../../config/problem.ts';
import { missingImageFindings } from './images.ts';
import { instanceFindings } from './instances.ts';
import { killFindings } from './kills.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

type Facts = Pick<NodeFacts, 'tree' | 'version' | 'nowMs' | 'verwalter' | 'apps' | 'sync'>;

export function treeFindings({ tree, version, nowMs, verwalter, apps, sync }: Facts): readonly Finding[] {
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
        ...withoutMissingImages(tree.problems, { apps, sync }).map(
          (problem): Finding => ({
            ...declared('config-refused'),
            subject: `${problem.file} ${problem.key} ${problem.line}`,
            message: formatProblem(problem),
            file: problem.file,
          }),
        ),
        ...(tree.version === version ? [] : [otherVersion(tree.version, version)]),
      ];
    default:
      return tree satisfies never;
  }
}

/** `image-missing` reports these with the right advice. The scheduler writes the file, so nobody can correct it. */
function withoutMissingImages(
  problems: readonly ConfigProblem[],
  facts: Pick<Facts, 'apps' | 'sync'>,
): readonly ConfigProblem[] {
  if (problems.length === 0) return problems;
  const files = new Set(missingImageFindings(facts).map(({ app }) => `${sandboxOf(app ?? '')}.yaml`));
  return problems.filter(({ file, key }) => !(key.endsWith('.image') && files.has(basename(file))));
}

function treeSilent(reason: string): Finding {
  return {
    ...declared('tree-silent'),
    message: `The supervisor does not answer: ${reason}`,
  };
}

function otherVersion(tree: string, agent: string): Finding {
  return {
    ...declared('version-difference', { of: 'tree' }),
    subject: 'tree',
    message: `The supervisor has version ${tree}, the agent ${agent}`,
  };
}
