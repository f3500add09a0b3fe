import { groupBy } from '../../../base/group-by.ts';

/**
 * The architectures for which to look in an image, the preferred one first. `own` is that of this machine. It comes first
 * if a host has it, because earlier versions always chose it, and another variant would replace the instances.
 */
export function architecturesToTry(ofHosts: readonly (string | null)[], own: string): readonly string[] {
  // Hosts of version 0.2.0 do not report theirs.
  const counts = [...groupBy(ofHosts, (each) => each ?? own)];
  counts.sort(
    ([a, ofA], [b, ofB]) => Number(b === own) - Number(a === own) || ofB.length - ofA.length || a.localeCompare(b),
  );
  return counts.length === 0 ? [own] : counts.map(([name]) => name);
}
