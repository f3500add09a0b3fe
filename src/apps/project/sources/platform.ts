/**
 * The architectures for which to look in an image, the preferred one first. `own` is that of this machine. It comes first
 * if a host has it, because earlier versions always chose it, and another variant would replace the instances.
 */
export function architecturesToTry(ofHosts: readonly (string | null)[], own: string): readonly string[] {
  // Hosts of version 0.2.0 do not report theirs.
  const others = new Set(ofHosts.map((each) => each ?? own));
  const hasOwn = others.delete(own);
  return hasOwn || others.size === 0 ? [own, ...others] : [...others];
}
