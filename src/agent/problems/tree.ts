import { basename } from 'node:path';
import { appOfSandbox } from '../../apps/model/names.ts';
import { type ConfigProblem, formatProblem } from '../../config/problem.ts';
import { instanceFindings } from './instances.ts';
import { killFindings } from './kills.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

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
        ...tree.problems.filter(isCorrectable).map(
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

/** The scheduler writes the file of an app. The problems of that app report a missing image, with the right advice. */
function isCorrectable({ file, key }: ConfigProblem): boolean {
  return !key.endsWith('.image') || appOfSandbox(basename(file, '.yaml')) === null;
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
