// How a reboot records its progress in the reason of a drain. Commands of other versions read it, so the words are a format.

/** Also the reason of its silences. */
export const ownReason = 'hosts reboot';
const rebootingPrefix = `${ownReason}, leaving boot `;

type Mark = { readonly code: 'none' | 'foreign' | 'draining' } | { readonly code: 'rebooting'; readonly boot: string };

/** The reason from the moment at which only the reboot is left. */
export function rebootingReason(boot: string): string {
  return rebootingPrefix + boot;
}

export function markOf(reason: string | undefined): Mark {
  if (reason === undefined) return { code: 'none' };
  if (reason.startsWith(rebootingPrefix)) return { code: 'rebooting', boot: reason.slice(rebootingPrefix.length) };
  return { code: reason === ownReason ? 'draining' : 'foreign' };
}
