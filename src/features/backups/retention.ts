// Decides which snapshots of a repository are deleted.
import { groupBy } from '../../base/group-by.ts';
import { leftIds } from './ancestry.ts';
import { type Backup, type Catalog, shortId, stateSubject } from './catalog.ts';
import type { LogPart } from './log/parts.ts';
import type { Policy } from './model/api.ts';
import { setOf } from './sets.ts';

const dayMs = 86_400_000;
/** Data without a receipt may belong to a backup that still runs. */
const unfinishedMs = 7 * dayMs;

/**
 * The rules count backups instead of measuring their age, so a series that has ended keeps its last ones. Backups of
 * other clusters never expire. `volumeIds` are those that the cluster has; null: they are unknown.
 *
 * `undecided` subjects keep all backups. If the state is one, the policy and the list of volumes are outdated too.
 */
export function expiredBackups(
  backups: readonly Backup[],
  cluster: string,
  policy: Policy,
  volumeIds: ReadonlySet<string> | null = null,
  undecided: ReadonlySet<string> = new Set(),
): readonly Backup[] {
  if (undecided.has(stateSubject)) return [];
  const own = backups.filter((each) => each.cluster === cluster);
  const spared = new Set(own.filter(({ subject }) => undecided.has(subject)).map(setOf));
  const hasExpired = ([last]: readonly Backup[]): boolean =>
    last?.expires === true && volumeIds?.has(last.meta?.volume?.id ?? '') === false;
  const sets = keptSets(
    seriesOf(own).filter((series) => !hasExpired(series)),
    policy,
  );
  return own.filter((each) => !sets.has(setOf(each)) && !spared.has(setOf(each)));
}

/**
 * For a repository to which a compromised cluster may have added backups with any time. Such backups would displace
 * the real ones from rules that count. So further rules look only at the time of each backup itself: they keep all
 * recent ones, and all of the first days of weeks and months.
 *
 * The repository does not tell whether a stage has expired or has only lost its backups' writer. So only the operator
 * can name the `droppedStages`, which keep nothing but their recent backups.
 */
export function expiredDespiteForgery(
  backups: readonly Backup[],
  policy: Policy & { readonly keepWithinMs: number; readonly droppedStages?: readonly string[] },
  nowMs: number,
): readonly Backup[] {
  const monthOf = (date: Date): number => date.getUTCFullYear() * 12 + date.getUTCMonth();
  const isDropped = (each: Backup): boolean =>
    each.expires === true && policy.droppedStages?.includes(appOf(each)) === true;
  const isProtected = (backup: Backup): boolean => {
    const { atMs } = backup;
    if (nowMs - atMs <= policy.keepWithinMs) return true;
    const date = new Date(atMs);
    const isWeekly = date.getUTCDay() === 1 && nowMs - atMs <= policy.keepWeekly * 7 * dayMs;
    const isMonthly = date.getUTCDate() === 1 && monthOf(new Date(nowMs)) - monthOf(date) < policy.keepMonthly;
    return !isDropped(backup) && (isWeekly || isMonthly);
  };
  const counted = keptSets(seriesOf(backups.filter((each) => each.atMs <= nowMs && !isDropped(each))), policy);
  const left = leftIds(backups);
  const spared = new Set(backups.filter(({ id }) => left.has(shortId(id))).map(setOf));
  return backups.filter((each) => !isProtected(each) && !counted.has(setOf(each)) && !spared.has(setOf(each)));
}

/** The stages with an expiry that have had no backup since `sinceMs`. */
export function silentStages(backups: readonly Backup[], sinceMs: number): readonly string[] {
  return [...groupBy(backups, appOf)].flatMap(([app, [last]]) => (last?.expires && last.atMs < sinceMs ? app : []));
}

function appOf({ subject }: Backup): string {
  return subject.split('/')[0] ?? '';
}

function seriesOf(backups: readonly Backup[]): readonly (readonly Backup[])[] {
  return [...groupBy(backups, ({ cluster, subject, meta }) => `${cluster} ${subject} ${meta?.volume?.id}`).values()];
}

/** A set stays if one of its volumes needs it. Sets that lack a volume do not displace the complete ones. */
function keptSets(all: readonly (readonly Backup[])[], policy: Policy): ReadonlySet<string> {
  const sets = groupBy(all.flat(), setOf);
  const sizeOf = (backup: Backup): number => sets.get(setOf(backup))?.length ?? 0;
  const kept = all.flatMap((series) => {
    const size = series.reduce((max, each) => Math.max(max, sizeOf(each)), 0);
    return [series, series.filter((each) => sizeOf(each) === size)].flatMap((each) => keptOf(each, policy));
  });
  return new Set(kept.map(setOf));
}

function keptOf(series: readonly Backup[], policy: Policy): readonly Backup[] {
  const newestOfEach = (periodOf: (backup: Backup) => string | number, count = series.length): readonly Backup[] =>
    [...groupBy(series, (each) => String(periodOf(each))).values()].slice(0, count).flatMap((all) => all.slice(0, 1));
  const dayOf = ({ atMs }: Backup): number => Math.floor(atMs / dayMs);
  return [
    ...series.slice(0, policy.keepLast),
    ...newestOfEach(dayOf, policy.keepDaily),
    // Day 0 was a Thursday, and weeks begin on Monday.
    ...newestOfEach((each) => Math.floor((dayOf(each) + 3) / 7), policy.keepWeekly),
    ...newestOfEach(({ atMs }) => new Date(atMs).toISOString().slice(0, 7), policy.keepMonthly),
    // The next generation may have started empty, after the loss of this one.
    ...newestOfEach(({ meta }) => meta?.volume?.generation ?? 0),
  ];
}

/** The receipts of `doomed`, the data that only they need, `logs`, and what interrupted backups of `cluster` have left. Null: of any. */
export function snapshotsToForget(
  { backups, data, unreadable }: Catalog,
  doomed: readonly Backup[],
  { cluster, nowMs }: { readonly cluster: string | null; readonly nowMs: number },
  logs: readonly LogPart[] = [],
): { readonly receipts: readonly string[]; readonly data: readonly string[] } {
  // Version 0.14 reports only the first 8 letters of a new snapshot's id.
  const named = (list: readonly Backup[]) =>
    new Set(list.flatMap(({ parts }) => parts.map(({ snapshot }) => snapshot.slice(0, 8))));
  const receipts = new Set(doomed.map(({ id }) => id));
  const [needed, freed] = [named(backups.filter(({ id }) => !receipts.has(id))), named(doomed)];
  const unused = data.filter((each) => {
    const isAbandoned = each.cluster === (cluster ?? each.cluster) && nowMs - each.atMs > unfinishedMs;
    return unreadable === 0 && !needed.has(each.id.slice(0, 8)) && (isAbandoned || freed.has(each.id.slice(0, 8)));
  });
  return { receipts: [...receipts], data: [...new Set([...unused, ...logs].map(({ id }) => id))] };
}
