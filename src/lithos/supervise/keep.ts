import type { DesiredInstance, DesiredState, Refusal } from '../desired.ts';

type Owner = Pick<DesiredInstance, 'sandbox' | 'process'>;

/** Whether the configs say nothing about a process that can be followed. */
export function isRefused(refusals: readonly Refusal[], { sandbox, process }: Owner): boolean {
  return refusals.some((each) => each.sandbox === sandbox && (each.process === null || each.process === process));
}

/**
 * Last valid definitions that stay wanted: those of refused processes. What a valid config no longer names is not among
 * them, whatever is wrong with its neighbours.
 */
export function keptInstances(
  { instances, refusals }: Pick<DesiredState, 'instances' | 'refusals'>,
  last: readonly DesiredInstance[],
): readonly DesiredInstance[] {
  if (refusals.length === 0) return [];
  const wanted = new Set(instances.map(({ name }) => name));
  return last.filter((each) => !wanted.has(each.name) && isRefused(refusals, each));
}
