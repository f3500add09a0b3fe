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

const askEveryMs = 200;

export function moveText({ to, phase, bytes }: NonNullable<StorageView['moving']>, isAppStopped: boolean): string {
  if (phase === 'promote') return isAppStopped ? `switching to ${to}` : `starting on ${to}`;
  const sent = bytes === 0 ? '' : `; ${formatBytes(bytes)} sent`;
  if (isAppStopped) return `copying to ${to}${sent}`;
  return phase === 'copy' ? `copying to ${to} while it runs${sent}` : `stopped; sending the rest to ${to}${sent}`;
}

/** Waits for the end of a move that takes data along. The deadline applies only while nothing advances. */
export async function followMove(
  cluster: Cluster,
  { app, revision, volumes, host }: StartedMove,
  deadlineMs: number,
  onProgress: (moving: NonNullable<StorageView['moving']>, isAppStopped: boolean) => void,
): Promise<MoveOutcome> {
  let last = { text: '', atMs: performance.now() };
  while (performance.now() - last.atMs < deadlineMs) {
    const view = await appView(cluster, app);
    // A removed app has no view.
    if (view === null) return { kind: 'running' };
    const own = view.revision < revision ? [] : (view.storage ?? []).filter(({ name }) => volumes.includes(name));
    const moving = own.find((each) => each.moving !== null)?.moving ?? null;
    if (own.length > 0 && moving === null) {
      const left = own.find((each) => each.host !== host);
      if (left === undefined) return { kind: 'moved' };
      const reason = left.stayed?.text ?? 'another action has replaced the move';
      return { kind: 'failed', text: `its volume "${left.name}" stays on ${left.host}: ${reason}` };
    }
    if (moving !== null && JSON.stringify(moving) !== last.text) {
      last = { text: JSON.stringify(moving), atMs: performance.now() };
      onProgress(moving, view.stopped !== undefined);
    }
    await sleep(askEveryMs);
  }
  return { kind: 'running' };
}
