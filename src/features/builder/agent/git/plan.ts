// What a push does with each of its refs.
import type { BuildOptions } from '../../api.ts';
import { maxDeployedBranches, type PushCommands, pushOptions } from '../../git/api.ts';
import { branchOf, productionBranches } from '../../git/branches.ts';

export type RefPlan = { readonly ref: string } & (
  | { readonly kind: 'refused' | 'done'; readonly text: string }
  | { readonly kind: 'deploy'; readonly branch: string; readonly commit: string }
  | { readonly kind: 'remove'; readonly branch: string }
);

export function planPush({ updates, options }: PushCommands): readonly RefPlan[] {
  const deployed = updates.flatMap(({ ref, commit }) => (commit === null ? [] : (branchOf(ref) ?? [])));
  const problem = optionProblem(options) ?? branchesProblem(deployed);
  return updates.map(({ ref, commit }): RefPlan => {
    const branch = branchOf(ref);
    if (problem !== null) return { ref, kind: 'refused', text: problem };
    if (branch !== null)
      return commit === null ? { ref, kind: 'remove', branch } : { ref, kind: 'deploy', branch, commit };
    // With push.followTags, tags accompany each branch, and must not fail its push.
    if (deployed.length > 0)
      return { ref, kind: 'done', text: 'Tags and other refs that are no branches are ignored.' };
    return { ref, kind: 'refused', text: 'only branches are deployed. For a tag, run: git push REMOTE TAG:main' };
  });
}

export function buildOptionsOf({ options }: PushCommands): BuildOptions {
  const chosen = Object.entries(pushOptions).filter(([word]) => options.includes(word));
  return Object.assign({}, ...chosen.map(([, each]) => each));
}

function optionProblem(options: readonly string[]): string | null {
  const unknown = options.find((word) => !Object.hasOwn(pushOptions, word));
  if (unknown === undefined) return null;
  return `there is no push option "${unknown}"; expected one of ${Object.keys(pushOptions).join(', ')}`;
}

function branchesProblem(branches: readonly string[]): string | null {
  if (productionBranches.every((name) => branches.includes(name)))
    return `${productionBranches.join(' and ')} both stand for production; push only one of them`;
  if (branches.length <= maxDeployedBranches) return null;
  return `a push deploys at most ${maxDeployedBranches} branches; name those that you need`;
}
