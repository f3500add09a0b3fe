// Decides whether the present data descends from the last backup. It does not after a reset to an earlier disk.
//
// The cluster numbers the backups of each subject, and stores a number before it uses it. So no crash leaves a receipt
// with a number that the cluster does not know.
import { groupBy } from '../../base/group-by.ts';
import type { VolumeIdentity } from '../../lithos/volumes/record.ts';
import { type Backup, shortId } from './catalog.ts';
import type { LeftBackup } from './model/api.ts';
import type { Ancestry } from './records.ts';

/** What the holder of a volume knows. The cluster's records outlast the reset of a single host. */
export interface Holding extends VolumeIdentity {
  readonly host: string;
  /** The last number on the disk of this host. */
  readonly serial: number;
  /** What the snapshots show about the last backup. Undefined: nothing. */
  readonly descends: boolean | undefined;
  /** The ids of the volume's snapshots, and of the last one that was made from a backup. A restore may use that up. */
  readonly snapshots: readonly string[];
}

/** A record has at most 4 KiB. */
const maxLeft = 8;

/** Among those of one subject. */
export function lastNumbered(series: readonly Backup[]): Backup | undefined {
  return series.reduce<Backup | undefined>(
    (last, each) => ((each.serial ?? 0) > (last?.serial ?? 0) ? each : last),
    undefined,
  );
}

export function isOfHolder({ host, meta }: Backup, holding: Holding): boolean {
  return host === holding.host && meta?.volume?.id === holding.id && meta.volume.generation === holding.generation;
}

/** The restore of one of them is a decision against the others. */
export function isRestored(left: readonly LeftBackup[], holding: Holding | undefined): boolean {
  return left.some(
    ({ id, generation = 0 }) =>
      holding !== undefined &&
      holding.generation > generation &&
      holding.snapshots.some((snapshot) => snapshot.startsWith(`backup-${id}`)),
  );
}

/** What waits for a decision about a volume or the state, by subject. A renamed volume also has its former names. */
export function leftOf(
  ancestries: ReadonlyMap<string, Ancestry> | undefined,
  subject: string,
  volumeId: string | undefined,
): readonly (readonly [string, readonly LeftBackup[]])[] {
  return [...(ancestries ?? [])].flatMap(([name, { left }]) => {
    const isOfApp = name.split('/')[0] === subject.split('/')[0];
    const own = left.filter(({ volume }) => (volume === undefined ? name === subject : isOfApp && volume === volumeId));
    return own.length > 0 ? [[name, own] as const] : [];
  });
}

/** `last` is the result of `lastNumbered`. The state has no `holding`. */
export function nextAncestry(known: Ancestry, last: Backup | undefined, holding?: Holding): Ancestry {
  // Whoever replaces a volume with a new one has decided against all of its data.
  const own = known.left.filter(({ volume }) => volume === undefined || volume === holding?.id);
  const left = isRestored(own, holding) ? [] : own;
  if (last?.serial === undefined) return { ...known, left };
  const { id, atMs, serial } = last;
  const seen = holding && isOfHolder(last, holding) ? Math.min(holding.serial, known.serial) : known.serial;
  const next = { ...known, serial: Math.max(known.serial, serial), left };
  if (holding?.descends ?? serial <= seen) return next;
  // After a second reset, the last backup may itself have old data.
  const found = [...(last.left ?? []).filter((each) => each.serial > seen), { id: shortId(id), atMs, serial }]
    .filter((each) => !left.some((other) => other.id === each.id))
    .map((each) => ({ ...each, ...(holding && { volume: holding.id, generation: holding.generation }) }));
  return { ...next, left: [...left, ...found].slice(0, maxLeft) };
}

/** The short ids of the backups about which nobody has decided, as far as the repository tells. */
export function leftIds(backups: readonly Backup[]): ReadonlySet<string> {
  const all = [...groupBy(backups, ({ cluster, subject }) => `${cluster} ${subject}`).values()];
  return new Set(all.flatMap((series) => lastNumbered(series)?.left?.map(({ id }) => id) ?? []));
}

/** The subjects of `cluster` that wait for a decision, or whose holder has yet to notice a reset. */
export function undecidedSubjects(
  backups: readonly Backup[],
  cluster: string,
  ancestries: ReadonlyMap<string, Ancestry>,
): ReadonlySet<string> {
  const undecided = backups.filter((each) => {
    const { serial = 0, left = [] } = ancestries.get(each.subject) ?? {};
    const isLeft = left.some(({ id }) => id === shortId(each.id));
    return each.cluster === cluster && (isLeft || (each.serial ?? 0) > serial);
  });
  return new Set(undecided.map(({ subject }) => subject));
}
