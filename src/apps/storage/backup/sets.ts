// A set is the backups of an app's volumes that one host has captured at one moment.
import { groupBy } from '../../../base/group-by.ts';
import { formatDuration } from '../../../base/quantities.ts';
import type { BackupView } from './api.ts';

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

/** Of one volume, newest first. Leaves out what a former holder has written after the next generation had a backup. */
export function withoutSuperseded(series: readonly BackupView[]): readonly BackupView[] {
  const generationOf = ({ volume }: BackupView): number => volume?.generation ?? 0;
  return series.filter((each, index) => !series.slice(index).some((older) => generationOf(older) > generationOf(each)));
}

/** Takes the newest set that has all volumes of a host. Without such a set, each volume gets its newest backup. */
export function chooseSets(candidates: Candidates): Chosen {
  const volumes = [...candidates].flatMap(([name, all]) => (all[0] ? [{ name, all, newest: all[0] }] : []));
  const backups = new Map<string, BackupView>();
  const warnings: string[] = [];
  for (const group of groupBy(volumes, ({ newest }) => newest.host).values()) {
    const sets = group.map(({ all }) => new Set(all.map(setOf)));
    const common = [...(sets[0] ?? [])].find((set) => sets.every((each) => each.has(set)));
    for (const { name, all, newest } of group) {
      const backup = all.find((each) => setOf(each) === common) ?? newest;
      backups.set(name, backup);
      if (backup !== newest)
        warnings.push(
          `${name} has the backup ${newest.id}, which is ${formatDuration(newest.atMs - backup.atMs)} newer, but the other volumes have none of that moment.`,
        );
    }
  }
  return { backups, warnings: [...warnings, ...mixWarnings(backups)] };
}

function mixWarnings(backups: Chosen['backups']): readonly string[] {
  const all = [...backups.values()];
  if (new Set(all.map(setOf)).size < 2) return [];
  const times = all.map(({ atMs }) => atMs);
  const apart = formatDuration(Math.max(...times) - Math.min(...times));
  const reason =
    new Set(all.map(({ host }) => host)).size > 1 ? 'different hosts have saved them' : 'they have no common backup';
  return [
    `${[...backups.keys()].join(', ')} are not from one moment, because ${reason}. They are up to ${apart} apart. A program that needs them to match may fail.`,
  ];
}
