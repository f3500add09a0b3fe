// The progress of a move that takes data along, for the commands and the web UI.

import { formatBytes } from '../../base/quantities.ts';
import type { AppView, StorageView } from './api.ts';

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

export type Moving = NonNullable<StorageView['moving']>;

export type MoveRuns = Pick<Moving, 'awaited' | 'late'>;

/** Both are null while the view is older than the move. */
export function moveState(
  view: AppView,
  { revision, volumes, host }: StartedMove,
): { readonly moving: Moving | null; readonly outcome: MoveOutcome | null } {
  const own = view.revision < revision ? [] : view.storage.filter(({ name }) => volumes.includes(name));
  const moving = own.find((each) => each.moving !== null)?.moving ?? null;
  if (own.length === 0 || moving !== null) return { moving, outcome: null };
  const left = own.find((each) => each.host !== host);
  if (left === undefined) return { moving, outcome: { kind: 'moved' } };
  const reason = left.stayed?.text ?? 'another action has replaced the move';
  return { moving, outcome: { kind: 'failed', text: `its volume "${left.name}" stays on ${left.host}: ${reason}` } };
}

/** Whether the processes that use these volumes are ready. */
export function areUsersReady(app: AppView, volumes: readonly string[]): boolean {
  return processesWith(app, volumes).every(({ ready, wanted }) => ready >= wanted);
}

/** The processes that mount any of these volumes. */
export function processesWith({ processes }: AppView, volumes: readonly string[]): AppView['processes'] {
  return processes.filter((each) => each.volumes.some(({ name }) => volumes.includes(name)));
}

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
