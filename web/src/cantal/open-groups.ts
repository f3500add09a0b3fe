/** Up to this many cgroups, all groups are open. */
const fewEnough = 30;

/**
 * The open groups: those in the URL; all if they are few or filtered; otherwise `system`, or the first one without it.
 */
export function openOf(
  groups: readonly string[],
  names: number,
  opened: string | null,
  filter: string,
): ReadonlySet<string> {
  if (opened !== null) return new Set(opened.split(',').filter((group) => groups.includes(group)));
  if (filter !== '' || names <= fewEnough) return new Set(groups);
  return new Set(groups.includes('system') ? ['system'] : groups.slice(0, 1));
}
