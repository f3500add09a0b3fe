// Gives the router and the knots precedence over the containers beside them. All apps depend on them, and an app that
// reserves one processor has ten times the kernel's standard weight.
import { cpus } from 'node:os';
import { nginxSandbox } from './api.ts';

/** The weight of apps that have reserved all processors. So they and the router each get half of a saturated host. */
export function precedentShares(processors = cpus().length): number {
  return Math.min(262_144, Math.max(1, processors) * 10_240);
}

/** The kernel reclaims this memory last. packaging/systemd/lithos.scope.d has the sum. */
export const protectedBytes = { router: 64 * 1024 ** 2, knots: 32 * 1024 ** 2 } as const;

export function isRouterLeaf(leaf: string): boolean {
  return leaf.startsWith(`${nginxSandbox}:`);
}

/**
 * Words for the beginning of a plan, which its own may override. Knots inherit the tree's protection from the OOM killer,
 * but no program does. Not even the router: it has no memory limit, so slow clients could get a database killed.
 */
export function oomWords(treeScore: number): readonly string[] {
  return treeScore >= 0 ? [] : ['oom-score-adjust', '0'];
}
