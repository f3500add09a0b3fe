/**
 * The architectures for which to look in an image, the preferred one first. `own` is that of this machine. It comes first
 * if a host has it, because this machine builds it without emulation, and a new host then changes no image.
 */
export function architecturesToTry(ofHosts: readonly (string | null)[], own: string): readonly string[] {
  // A host that has not reported yet probably has the same one.
  const others = new Set(ofHosts.map((each) => each ?? own));
  const hasOwn = others.delete(own);
  return hasOwn || others.size === 0 ? [own, ...others] : [...others];
}
