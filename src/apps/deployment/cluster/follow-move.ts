import { clockOf } from '../../../client/clock.ts';
import type { ClusterApi } from '../../../client/cluster.ts';
import { type MoveOutcome, type MoveRuns, type Moving, moveState, type StartedMove } from '../../model/move-view.ts';
import { appView } from './requests.ts';

export interface MoveListeners {
  readonly onProgress?: (moving: Moving, isAppStopped: boolean) => void;
  /** The move waits for other runs than before, or has stopped some. */
  readonly onRuns: (runs: MoveRuns) => void;
}

const askEveryMs = 200;

/**
 * Waits for the end of a move that takes data along. The deadline applies only while nothing advances. The scheduler may
 * wait for runs as long again.
 */
export async function followMove(
  cluster: ClusterApi,
  move: StartedMove,
  deadlineMs: number,
  { onProgress, onRuns }: MoveListeners,
): Promise<MoveOutcome & { readonly awaitedMs: number }> {
  const clock = clockOf(cluster);
  let last = { text: '', runs: '{}', endMs: clock.nowMs() + deadlineMs };
  let awaitedMs = 0;
  while (clock.nowMs() < last.endMs) {
    const askedMs = clock.nowMs();
    const view = await appView(cluster, move.app);
    // A removed app has no view.
    if (view === null) break;
    const { moving, outcome } = moveState(view, move);
    if (outcome !== null) return { ...outcome, awaitedMs };
    if (moving !== null && JSON.stringify(moving) !== last.text) {
      const { awaited, late } = moving;
      const runs = { ...(awaited && { awaited }), ...(late && { late }) };
      if ((awaited ?? late) && JSON.stringify(runs) !== last.runs) onRuns(runs);
      const endMs = clock.nowMs() + deadlineMs * (awaited ? 2 : 1);
      last = { text: JSON.stringify(moving), runs: JSON.stringify(runs), endMs };
      if (!awaited) onProgress?.(moving, view.stopped !== undefined);
    }
    await clock.sleep(askEveryMs);
    if (moving?.awaited) awaitedMs += clock.nowMs() - askedMs;
  }
  return { kind: 'running', awaitedMs };
}
