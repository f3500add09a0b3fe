/** Decides which snapshots of the schedule are kept. Their names are periods in UTC. */

type Period = 'hourly' | 'daily' | 'weekly';

/** A day and a half, two weeks, a quarter of a year. */
const keptOf: Readonly<Record<Period, number>> = { hourly: 36, daily: 14, weekly: 12 };
const periods = Object.keys(keptOf) as readonly Period[];

export const snapshotPattern = /^(hourly-\d{8}T\d{2}|daily-\d{8}|weekly-\d{4}w\d{2})\.json\.gz$/;

const dayMs = 86_400_000;

/** The file name for the period that contains a time, such as "hourly-20260102T03.json.gz". */
export function snapshotName(period: Period, atMs: number): string {
  const [day = '', time = ''] = new Date(atMs).toISOString().split('T');
  const digits = day.replaceAll('-', '');
  switch (period) {
    case 'hourly':
      return `hourly-${digits}T${time.slice(0, 2)}.json.gz`;
    case 'daily':
      return `daily-${digits}.json.gz`;
    case 'weekly':
      return `weekly-${isoWeek(atMs)}.json.gz`;
    default:
      return period satisfies never;
  }
}

/** ISO 8601: a week belongs to the year that its Thursday is in. */
function isoWeek(atMs: number): string {
  const weekday = (new Date(atMs).getUTCDay() + 6) % 7;
  const thursday = new Date(atMs + (3 - weekday) * dayMs);
  const year = thursday.getUTCFullYear();
  const week = 1 + Math.floor((thursday.getTime() - Date.UTC(year, 0, 1)) / (7 * dayMs));
  return `${year}w${String(week).padStart(2, '0')}`;
}

export interface SnapshotPlan {
  /** Snapshots that are due. */
  readonly make: readonly string[];
  /** The oldest snapshots of each kind that exceed the limit. */
  readonly remove: readonly string[];
}

/** Decides which snapshots to create and remove after a render. Ignores files with other names. */
export function planSnapshots(present: readonly string[], nowMs: number): SnapshotPlan {
  const make: string[] = [];
  const remove: string[] = [];
  for (const period of periods) {
    const name = snapshotName(period, nowMs);
    const old = present.filter((each) => each.startsWith(`${period}-`) && snapshotPattern.test(each));
    const newestFirst = [...new Set([...old, name])].sort().reverse();
    const kept = newestFirst.slice(0, keptOf[period]);
    // If the clock was set far back, the new snapshot may be older than all retained ones.
    if (kept.includes(name) && !old.includes(name)) make.push(name);
    remove.push(...old.filter((each) => !kept.includes(each)));
  }
  return { make, remove };
}
