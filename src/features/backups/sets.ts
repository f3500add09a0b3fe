// A set is the backups of an app's volumes that one host has captured at one moment.

import { formatDuration } from '../../base/durations.ts';
import { groupBy } from '../../base/group-by.ts';
import { type BackupView, usualPolicy } from './model/api.ts';

/** The backups from which a volume may be restored, newest first, by the name of the volume. */
export type Candidates = ReadonlyMap<string, readonly BackupView[]>;

export interface Chosen {
  /** By the name of the volume. One without a candidate is absent. */
  readonly backups: ReadonlyMap<string, BackupView>;
  /** Sentences about moments that differ, and about newer backups that were passed over. */
  readonly warnings: readonly string[];
}

export function setOf({
  cluster,
  subject,
  host,
  atMs,
}: Pick<BackupView, 'cluster' | 'subject' | 'host' | 'atMs'>): string {
  return [cluster, subject.split('/')[0], host, atMs].join(' ');
}

/**
 * Of one volume, newest first. Leaves out what a former holder has written after the next generation had a backup. Such
 * a holder gets no further number, unlike a cluster that was reset to an earlier generation.
 */
export function withoutSuperseded(series: readonly BackupView[]): readonly BackupView[] {
  const generationOf = ({ volume }: BackupView): number => volume?.generation ?? 0;
  const supersedes = (older: BackupView, each: BackupView): boolean =>
    generationOf(older) > generationOf(each) && (older.serial ?? 0) >= (each.serial ?? 0);
  return series.filter((each, index) => !series.slice(index).some((older) => supersedes(older, each)));
}

export interface SetRules {
  /** The time between two backups. Zero: no volume goes back for the sake of a set. */
  readonly everyMs?: number | undefined;
  /** The volumes that the serving release does not use. They get no more backups, so no later set has them. */
  readonly unused?: readonly string[] | undefined;
}

/** Whether at most one run lies between the times. A run may begin late. */
export function isWithinPeriod(earlierMs: number, laterMs: number, everyMs = usualPolicy.everyMs): boolean {
  return laterMs - earlierMs <= 1.5 * everyMs;
}

/**
 * Takes the newest set that has all used volumes of a host, unless that loses more than about one period. Otherwise
 * each volume gets its newest backup.
 */
export function chooseSets(candidates: Candidates, { everyMs, unused = [] }: SetRules = {}): Chosen {
  const volumes = [...candidates].flatMap(([name, all]) => (all[0] ? [{ name, all, newest: all[0] }] : []));
  const backups = new Map(volumes.map(({ name, newest }) => [name, newest]));
  const warnings: string[] = [];
  const used = volumes.filter(({ name }) => !unused.includes(name));
  for (const group of groupBy(used, ({ newest }) => newest.host).values()) {
    const sets = group.map(({ all }) => new Set(all.map(setOf)));
    const common = group[0]?.all.find((backup) => sets.every((each) => each.has(setOf(backup))));
    if (common === undefined || !group.every(({ newest }) => isWithinPeriod(common.atMs, newest.atMs, everyMs)))
      continue;
    for (const { name, all, newest } of group) {
      const backup = all.find((each) => setOf(each) === setOf(common)) ?? newest;
      backups.set(name, backup);
      if (backup !== newest)
        warnings.push(
          `${name} has the backup ${newest.id}, which is ${formatDuration(newest.atMs - backup.atMs)} newer, but the other volumes have none of that moment.`,
        );
    }
  }
  const matching = new Map([...backups].filter(([name]) => !unused.includes(name)));
  return { backups, warnings: [...warnings, ...mixWarnings(matching)] };
}

function mixWarnings(backups: Chosen['backups']): readonly string[] {
  const all = [...backups.values()];
  if (new Set(all.map(setOf)).size < 2) return [];
  const times = all.map(({ atMs }) => atMs);
  const apart = formatDuration(Math.max(...times) - Math.min(...times));
  const reason =
    new Set(all.map(({ host }) => host)).size > 1
      ? 'different hosts have saved them'
      : 'they have no recent common backup';
  return [
    `${[...backups.keys()].join(', ')} are not from one moment, because ${reason}. They are up to ${apart} apart. A program that needs them to match may fail.`,
  ];
}
