// The refs that keep received commits from being collected. Their names have the time, and nothing that a client chooses.
import { randomBytes } from 'node:crypto';

export const keptPrefix = 'refs/kept/';
/** No build waits and runs for so long. */
export const keepMs = 2 * 86_400_000;
/** With these, the push after a long pause still sends only what has changed. */
const alwaysKept = 5;

export interface KeptRef {
  readonly name: string;
  readonly commit: string;
}

export function newRefName(nowMs: number): string {
  return `${keptPrefix}${nowMs}-${randomBytes(4).toString('hex')}`;
}

/** `refs` begins with the newest. */
export function outdatedRefs(refs: readonly KeptRef[], nowMs: number): readonly KeptRef[] {
  const kept = new Set<string>();
  return refs.filter(({ name, commit }) => {
    const isOld = nowMs - Number.parseInt(name.slice(keptPrefix.length), 10) > keepMs;
    if (kept.has(commit) || (isOld && kept.size >= alwaysKept)) return true;
    kept.add(commit);
    return false;
  });
}
