// Decides which snapshots of a repository are deleted.
import { groupBy } from '../../../base/group-by.ts';
import type { Policy } from './api.ts';
import type { Backup, Catalog } from './catalog.ts';

const dayMs = 86_400_000;
/** Data without a receipt may belong to a backup that still runs. */
const unfinishedMs = 7 * dayMs;

/**
 * The rules count backups instead of measuring their age, so a series that has ended keeps its last ones. Backups of
 * other clusters never expire.
 */
export function expiredBackups(backups: readonly Backup[], cluster: string, policy: Policy): readonly Backup[] {
  const own = backups.filter((each) => each.cluster === cluster);
  const series = groupBy(own, ({ subject, meta }) => `${subject} ${meta?.volume?.id}`);
  const kept = new Set([...series.values()].flatMap((each) => keptOf(each, policy)));
  return own.filter((each) => !kept.has(each));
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

/** The receipts of `doomed`, the data that only they need, and what interrupted backups of this cluster have left. */
export function snapshotsToForget(
  { backups, data, unreadable }: Catalog,
  doomed: readonly Backup[],
  { cluster, nowMs }: { readonly cluster: string; readonly nowMs: number },
): { readonly receipts: readonly string[]; readonly data: readonly string[] } {
  // Version 0.14 reports only the first 8 letters of a new snapshot's id.
  const named = (list: readonly Backup[]) =>
    new Set(list.flatMap(({ parts }) => parts.map(({ snapshot }) => snapshot.slice(0, 8))));
  const receipts = new Set(doomed.map(({ id }) => id));
  const [needed, freed] = [named(backups.filter(({ id }) => !receipts.has(id))), named(doomed)];
  const unused = data.filter((each) => {
    const isAbandoned = each.cluster === cluster && nowMs - each.atMs > unfinishedMs;
    return unreadable === 0 && !needed.has(each.id.slice(0, 8)) && (isAbandoned || freed.has(each.id.slice(0, 8)));
  });
  return { receipts: [...receipts], data: unused.map(({ id }) => id) };
}
