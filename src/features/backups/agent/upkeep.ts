// The test restore, and the deletion of expired backups.

import { type AppsState, appsOf, specOf } from '../../../apps/model/state.ts';
import type { Keeper } from '../../../apps/storage/model/keeper-api.ts';
import { type Database, databasesOf } from '../../databases/of-release.ts';
import { undecidedSubjects } from '../ancestry.ts';
import { newestOf, shortId, stateSubject } from '../catalog.ts';
import type { DatabaseTrial, TrialResult } from '../database-trial.ts';
import { expiredParts, repeatedParts, withoutLogBases } from '../log/retention.ts';
import { DamagedLog, gapAfter, gapsBefore, logTestOf, tryLog } from '../log/trial.ts';
import type { DatabaseTest, LogGap, Success } from '../model/api.ts';
import type { LogRecord, Shared } from '../records.ts';
import { forget, listBackups, readPart } from '../repository.ts';
import type { Restic } from '../restic.ts';
import { expiredBackups, snapshotsToForget } from '../retention.ts';

/** The databases that the test restore starts, by `APP/VOLUME`. Others may need arguments that only their own start has. */
export function triedDatabases(state: AppsState | null): ReadonlyMap<string, Database> {
  const all = appsOf(state).flatMap((app) => {
    const spec = specOf(app, app.release);
    return spec === undefined ? [] : databasesOf({ ...spec, app: app.name });
  });
  return new Map(
    all.flatMap((each) =>
      each.facts.password && each.process.volumes.length === 1
        ? [[`${each.app}/${each.process.volumes[0]}`, each]]
        : [],
    ),
  );
}

export interface Verification {
  readonly restic: Restic;
  readonly cluster: string;
  readonly subjects: readonly string[];
  readonly databases: ReadonlyMap<string, Database>;
  readonly keeper: Keeper;
  /** What the holders have saved of their logs, by `APP/VOLUME`. */
  readonly logs: ReadonlyMap<string, LogRecord>;
  readonly trial: DatabaseTrial;
  readonly signal: AbortSignal;
  /** The last success. */
  readonly before: Success | null;
}

const newStart = 'To continue from a new backup, run: stellwerk backups run';
/** Keeps the shared record small. */
const maxGaps = 20;

/** Reads the newest backup of each subject as a restore does, compares it with its digests, and starts its database. */
export async function verifyBackups(wish: Verification): Promise<Success> {
  const { restic, cluster, subjects, databases, trial, signal, before } = wish;
  const catalog = await listBackups(restic);
  const results: Record<string, DatabaseTest> = {};
  const failures: string[] = [];
  const gaps: Record<string, readonly LogGap[]> = {};
  let bytes = 0;
  for (const subject of subjects) {
    const backup = newestOf(catalog.backups, cluster, subject);
    if (backup === undefined) throw new Error(`the repository no longer has a backup of ${subject}`);
    const [title, database] = [`the backup ${shortId(backup.id)} of ${subject}`, databases.get(subject)];
    const gap = gapAfter(catalog, backup, wish.logs.get(subject), Date.now());
    if (gap !== null) failures.push(`${gap}. ${newStart}`);
    // Nothing can mend the log before the newest backup, so a failure would only repeat the test for ever.
    const earlier = [...gapsBefore(catalog, backup, wish.logs.get(subject), Date.now())];
    const logTest = logTestOf(catalog, backup, Date.now());
    // Without the entry of a database, nothing can be started on the result.
    const start = async (files: Parameters<DatabaseTrial>[1]): Promise<TrialResult> =>
      database ? trial(database, files, signal) : { outcome: 'skipped', text: 'no release has its database' };
    const onDamage = (error: unknown): TrialResult => {
      if (!(error instanceof DamagedLog)) throw error;
      if (logTest?.backup === backup) failures.push(`${error.message}. ${newStart}`);
      else earlier.push({ fromMs: error.soundMs, toMs: backup.atMs });
      return { outcome: 'skipped', text: error.message };
    };
    const replayed = logTest && (await tryLog(wish, logTest, start).catch(onDamage));
    if (earlier.length > 0) gaps[subject] = earlier.slice(-maxGaps);
    const isCovered = logTest?.backup === backup && replayed?.outcome !== 'skipped';
    for (const part of backup.parts) {
      const alone = isCovered
        ? undefined
        : await readWhole(
            readPart(restic, part),
            async (tar) => database && trial(database, { tar, bytes: part.bytes }, signal),
          ).catch((error: Error) => Promise.reject(new Error(`${title} cannot be read: ${error.message}`)));
      bytes += part.bytes;
      const tried = combined(alone, replayed);
      if (!database || !tried) continue;
      const { outcome, text } = tried;
      if (outcome === 'failed')
        failures.push(
          `${database.engine.title} does not work with ${tried === replayed ? `the saved log of ${subject}` : title}: ${text}`,
        );
      results[subject] = recordOf(tried, before?.databases?.[subject], Date.now());
    }
  }
  if (failures.length > 0) throw new Error(failures.join('; '));
  return {
    atMs: Date.now(),
    bytes,
    ...(Object.keys(results).length > 0 && { databases: results }),
    ...(Object.keys(gaps).length > 0 && { gaps }),
  };
}

/** Of the start on the full backup alone, and of that after a replay. */
export function combined(alone: TrialResult | undefined, replayed: TrialResult | undefined): TrialResult | undefined {
  if (alone === undefined || replayed === undefined) return alone ?? replayed;
  if (alone.outcome === 'failed') return alone;
  if (replayed.outcome !== 'skipped') return replayed;
  return alone.outcome === 'started'
    ? { ...replayed, outcome: 'started', text: `${alone.text}; not with its log: ${replayed.text}` }
    : alone;
}

export function recordOf(
  { outcome, text, isPassing }: TrialResult,
  before: DatabaseTest | undefined,
  atMs: number,
): DatabaseTest {
  const { last, repeats } = before ?? {};
  // Each attempt reads all backups.
  const again = isPassing === true && !repeats && ({ repeats: true } as const);
  return outcome === 'started'
    ? { last: { atMs, text }, ...again }
    : { ...(last && { last }), skipped: text, ...again };
}

/** Reads the rest of the stream after `use`, and throws its error even if `use` has caught that. */
async function readWhole<T>(
  stream: AsyncIterator<Buffer>,
  use: (start: AsyncIterable<Buffer>) => Promise<T>,
): Promise<T> {
  let last = Promise.resolve<IteratorResult<Buffer>>({ value: Buffer.alloc(0) });
  const next = () => {
    last = last.then(() => stream.next());
    return last;
  };
  const result = await use({ [Symbol.asyncIterator]: () => ({ next }) });
  while (!(await next()).done);
  return result;
}

export async function pruneBackups(
  restic: Restic,
  cluster: string,
  shared: () => Promise<Shared>,
  state: () => AppsState | null,
): Promise<void> {
  const catalog = await listBackups(restic);
  // Read after the list, so that they have the number and the volume of each listed backup.
  const { policy, ancestries = new Map() } = await shared();
  const undecided = undecidedSubjects(catalog.backups, cluster, ancestries);
  const apps = state()?.apps;
  const ids = apps && Object.values(apps).flatMap(({ identities }) => Object.values(identities).map(({ id }) => id));
  const nowMs = Date.now();
  const byPolicy = expiredBackups(catalog.backups, cluster, policy, ids ? new Set(ids) : null, undecided);
  const expired = withoutLogBases(catalog, byPolicy, nowMs);
  const parts = [...expiredParts(catalog, expired, nowMs), ...repeatedParts(catalog.logs)].filter(
    (part) => part.cluster === cluster && !undecided.has(part.subject) && !undecided.has(stateSubject),
  );
  // The task is repeated after a lock, and other tasks of this host run meanwhile.
  await forget(restic, snapshotsToForget(catalog, expired, { cluster, nowMs }, parts), (work) => work());
  await restic.run(['prune']);
}
