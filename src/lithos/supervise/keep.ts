import type { ConfigRefusal, DesiredInstance, DesiredState } from '../instance/desired.ts';

type Owner = Pick<DesiredInstance, 'sandbox' | 'process'>;

/** Whether a process has no usable config. */
export function isRefused(refusals: readonly ConfigRefusal[], { sandbox, process }: Owner): boolean {
  return refusals.some((each) => each.sandbox === sandbox && (each.process === null || each.process === process));
}

/**
 * Returns the last valid definitions of refused processes, which stay desired. A process that a valid config no longer
 * names is not kept, even if other entries are refused.
 */
export function keptInstances(
  { instances, refusals }: Pick<DesiredState, 'instances' | 'refusals'>,
  last: readonly DesiredInstance[],
): readonly DesiredInstance[] {
  if (refusals.length === 0) return [];
  const wanted = new Set(instances.map(({ name }) => name));
  return last.filter((each) => !wanted.has(each.name) && isRefused(refusals, each));
}
