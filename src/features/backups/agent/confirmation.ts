// After its start, an agent may have the schedule of an earlier disk. Its backups wait for that of a leader.

/** A scheduler that keeps failing must not end the backups. */
const maxWaitMs = 3 * 60_000;

export const unconfirmedText =
  'no round of the scheduler has succeeded since the agent started; backups begin after 3 minutes with a leader';

/** Returns `isConfirmed` of a `BackupContext`. */
export function confirmation(
  look: () => { readonly isCurrent: boolean; readonly hasLeader: boolean; readonly nowMs: number },
): () => boolean {
  let isOver = false;
  let ledSinceMs: number | undefined;
  return () => {
    if (isOver) return true;
    const { isCurrent, hasLeader, nowMs } = look();
    ledSinceMs = hasLeader ? (ledSinceMs ?? nowMs) : undefined;
    isOver = isCurrent || nowMs - (ledSinceMs ?? nowMs) >= maxWaitMs;
    return isOver;
  };
}
