// What the tasks and the routes of backups need from the agent.

import { dirname, join } from 'node:path';
import { drillOf } from '../../apps/model/drill.ts';
import type { HostSettings } from '../../apps/model/host-settings.ts';
import type { Records } from '../../apps/model/records.ts';
import type { Keeper } from '../../apps/storage/model/keeper-api.ts';
import { diskOf, reserveBytes } from '../../base/disk-budget.ts';
import { isPresent } from '../../base/is-present.ts';
import type { Json } from '../../base/json.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { openAccess } from './access.ts';
import type { DatabaseTrial } from './database-trial.ts';
import { readShared, type Target } from './records.ts';
import { type Recovery, readRecovery } from './recovery-file.ts';
import { type Restic, type ResticOptions, withRestic } from './restic.ts';
import type { StateSources } from './save-state.ts';
import type { Stops } from './stops.ts';

export interface BackupContext extends Omit<StateSources, 'agents'> {
  readonly settings: () => HostSettings | null;
  /** This host has no schedule, and is not about to make the first one. */
  readonly lacksSchedule: () => boolean;
  /** It has had the schedule of a leader since the agent started, or has waited long enough for one. */
  readonly isConfirmed: () => boolean;
  /** A result that a full disk keeps from being stored must still count, or its task would be due again at once. */
  readonly records: Records & { report(changes: Readonly<Record<string, Json>>): Promise<void> };
  readonly peers: Pick<Peers, 'self' | 'members' | 'leadership'>;
  readonly http: Pick<PeerClient, 'postOnce'>;
  readonly keeper: Keeper;
  readonly stops: Pick<Stops, 'obtain'>;
  readonly trial: DatabaseTrial;
  readonly announceCopy: (app: string, from: string) => Promise<void>;
  readonly secretsKeyFile: string;
  /** Aborts when the agent stops. */
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
}

/** How long restic may be silent: while a person waits, at the first contact of a task, while it saves a log, during a transfer, and while it prunes. */
export const patienceMs = {
  request: 25_000,
  contact: 60_000,
  log: 180_000,
  transfer: 30 * 60_000,
  prune: 6 * 3_600_000,
} as const;

export function resticOptions({ settings, signal, records }: BackupContext, stalledMs: number): ResticOptions {
  const state = settings()?.state;
  if (state === undefined) throw new Error('this host is not set up for apps (stellwerk setup)');
  return { workDir: join(state, 'backups'), signal, stalledMs, isReadOnly: drillOf(records) !== undefined };
}

/** Whether the disk with the files of restic has less than its reserve free. */
export function lacksRoom({ settings }: BackupContext): boolean {
  const state = settings()?.state;
  if (state === undefined) return false;
  try {
    // A full disk may have prevented the folder of the backups.
    const folder = join(state, 'backups');
    const disk = diskOf(isPresent(folder) ? folder : state);
    return disk.freeBytes < reserveBytes(disk);
  } catch {
    // The attempt meets the same error, and reports it.
    return false;
  }
}

export function isRecovering({ settings }: BackupContext): boolean {
  return unfinishedRecovery(settings) !== null;
}

/** Null unless `backups recover` has yet to restore the data on this host. */
export function unfinishedRecovery(settings: BackupContext['settings']): Recovery | null {
  const state = settings()?.state;
  const recovery = state === undefined ? null : readRecovery(dirname(state));
  return recovery?.step === 'apps' ? null : recovery;
}

/** Runs `use` with the repository of the cluster. */
export async function inRepository<T>(
  context: BackupContext,
  stalledMs: number,
  use: (restic: Restic, target: Target) => Promise<T>,
): Promise<T> {
  const { target } = readShared(context.records);
  if (target?.sealed == null)
    throw new Error('backups are off; configure them with: stellwerk backups setup REPOSITORY');
  const access = openAccess(target.sealed, context.secretsKeyFile);
  return withRestic(access, resticOptions(context, stalledMs), (restic) => use(restic, target));
}
