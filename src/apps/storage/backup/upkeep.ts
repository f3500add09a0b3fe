// The test restore, and the deletion of expired backups.
import { type Database, databasesOf } from '../../databases/of-release.ts';
import { type AppsState, appsOf, specOf } from '../../model/state.ts';
import { undecidedSubjects } from './ancestry.ts';
import type { DatabaseTest, Success } from './api.ts';
import { newestOf, shortId } from './catalog.ts';
import type { Shared } from './records.ts';
import { forget, listBackups, readPart } from './repository.ts';
import type { Restic } from './restic.ts';
import { expiredBackups, snapshotsToForget } from './retention.ts';

export interface TrialResult {
  /** `skipped`: it says nothing about the backup. */
  readonly outcome: 'started' | 'failed' | 'skipped';
  readonly text: string;
  /** The reason for a skip may be gone at another attempt. */
  readonly isPassing?: boolean;
}

/** Starts a database on the tar stream of its volume. It need not read all of it. */
export type DatabaseTrial = (
  database: Database,
  backup: { readonly tar: AsyncIterable<Buffer>; readonly bytes: number },
  signal: AbortSignal,
) => Promise<TrialResult>;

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
  readonly trial: DatabaseTrial;
  readonly signal: AbortSignal;
  /** The last success. */
  readonly before: Success | null;
}

/** Reads the newest backup of each subject as a restore does, compares it with its digests, and starts its database. */
export async function verifyBackups(wish: Verification): Promise<Success> {
  const { restic, cluster, subjects, databases, trial, signal, before } = wish;
  const { backups } = await listBackups(restic);
  const results: Record<string, DatabaseTest> = {};
  const failures: string[] = [];
  let bytes = 0;
  for (const subject of subjects) {
    const backup = newestOf(backups, cluster, subject);
    if (backup === undefined) throw new Error(`the repository no longer has a backup of ${subject}`);
    const [title, database] = [`the backup ${shortId(backup.id)} of ${subject}`, databases.get(subject)];
    for (const part of backup.parts) {
      const tried = await readWhole(
        readPart(restic, part),
        async (tar) => database && trial(database, { tar, bytes: part.bytes }, signal),
      ).catch((error: Error) => Promise.reject(new Error(`${title} cannot be read: ${error.message}`)));
      bytes += part.bytes;
      if (!database || !tried) continue;
      const { outcome, text } = tried;
      if (outcome === 'failed') failures.push(`${database.engine.title} does not work with ${title}: ${text}`);
      const { last, repeats } = before?.databases?.[subject] ?? {};
      // Each attempt reads all backups.
      const again = tried.isPassing === true && !repeats && ({ repeats: true } as const);
      results[subject] =
        outcome === 'started'
          ? { last: { atMs: Date.now(), text } }
          : { ...(last && { last }), skipped: text, ...again };
    }
  }
  if (failures.length > 0) throw new Error(failures.join('; '));
  return { atMs: Date.now(), bytes, ...(Object.keys(results).length > 0 && { databases: results }) };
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
  const ids =
    apps && Object.values(apps).flatMap(({ identities = {} }) => Object.values(identities).map(({ id }) => id));
  const expired = expiredBackups(catalog.backups, cluster, policy, ids ? new Set(ids) : null, undecided);
  await forget(restic, snapshotsToForget(catalog, expired, { cluster, nowMs: Date.now() }));
  await restic.run(['prune']);
}
