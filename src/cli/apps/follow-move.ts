import { setTimeout as sleep } from 'node:timers/promises';
import type { StorageView } from '../../apps/model/api.ts';
import { formatBytes } from '../../base/quantities.ts';
import type { Cluster } from '../../client/cluster.ts';
import { appView } from './requests.ts';

export interface StartedMove {
  readonly app: string;
  readonly revision: number;
  readonly volumes: readonly string[];
  readonly host: string;
}

export type MoveOutcome =
  | { readonly kind: 'moved' }
  /** It continues without the command. */
  | { readonly kind: 'running' }
  | { readonly kind: 'failed'; readonly text: string };

type Moving = NonNullable<StorageView['moving']>;

export type MoveRuns = Pick<Moving, 'awaited' | 'late'>;

export interface MoveListeners {
  readonly onProgress?: (moving: Moving, isAppStopped: boolean) => void;
  /** The move waits for other runs than before, or has stopped some. */
  readonly onRuns: (runs: MoveRuns) => void;
}

const askEveryMs = 200;

export function moveText({ to, phase, bytes }: Moving, isAppStopped: boolean): string {
  if (phase === 'promote') return isAppStopped ? `switching to ${to}` : `starting on ${to}`;
  const sent = bytes === 0 ? '' : `; ${formatBytes(bytes)} sent`;
  if (isAppStopped) return `copying to ${to}${sent}`;
  return phase === 'copy' ? `copying to ${to} while it runs${sent}` : `stopped; sending the rest to ${to}${sent}`;
}

/** `name` is APP/PROCESS or APP/VOLUME. */
export function continuingText(name: string, from: string): string {
  return `The move of ${name} continues, and stops the jobs that have its volume at the deadline. To cancel it:  stellwerk volumes move ${name} ${from}`;
}

export function runsText({ awaited, late = [] }: MoveRuns): string {
  return awaited === undefined
    ? `the move stops ${late.join(', ')} without waiting any longer`
    : `the move waits for the end of ${awaited.join(', ')}`;
}

/**
 * Waits for the end of a move that takes data along. The deadline applies only while nothing advances. The scheduler may
 * wait for runs as long again.
 */
export async function followMove(
  cluster: Cluster,
  { app, revision, volumes, host }: StartedMove,
  deadlineMs: number,
  { onProgress, onRuns }: MoveListeners,
): Promise<MoveOutcome & { readonly awaitedMs: number }> {
  let last = { text: '', runs: '{}', endMs: performance.now() + deadlineMs };
  let awaitedMs = 0;
  while (performance.now() < last.endMs) {
    const askedMs = performance.now();
    const view = await appView(cluster, app);
    // A removed app has no view.
    if (view === null) break;
    const own = view.revision < revision ? [] : (view.storage ?? []).filter(({ name }) => volumes.includes(name));
    const moving = own.find((each) => each.moving !== null)?.moving ?? null;
    if (own.length > 0 && moving === null) {
      const left = own.find((each) => each.host !== host);
      if (left === undefined) return { kind: 'moved', awaitedMs };
      const reason = left.stayed?.text ?? 'another action has replaced the move';
      return { kind: 'failed', text: `its volume "${left.name}" stays on ${left.host}: ${reason}`, awaitedMs };
    }
    if (moving !== null && JSON.stringify(moving) !== last.text) {
      const { awaited, late } = moving;
      const runs = { ...(awaited && { awaited }), ...(late && { late }) };
      if ((awaited ?? late) && JSON.stringify(runs) !== last.runs) onRuns(runs);
      const endMs = performance.now() + deadlineMs * (awaited ? 2 : 1);
      last = { text: JSON.stringify(moving), runs: JSON.stringify(runs), endMs };
      if (!awaited) onProgress?.(moving, view.stopped !== undefined);
    }
    await sleep(askEveryMs);
    if (moving?.awaited) awaitedMs += performance.now() - askedMs;
  }
  return { kind: 'running', awaitedMs };
}
