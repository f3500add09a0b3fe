// Decides which backups a recovery of the whole cluster takes.
import { formatDuration } from '../../base/durations.ts';
import { leftIds } from './ancestry.ts';
import { type Backup, shortId, viewOf } from './catalog.ts';
import { type Chosen, chooseSets, type SetRules, setOf, withoutSuperseded } from './sets.ts';

export interface RecoveryPoint {
  /** All in the repository, newest first. */
  readonly backups: readonly Backup[];
  readonly state: Backup;
  /** No backup after this time is taken. */
  readonly untilMs?: number | undefined;
  /** How far the logs of databases are replayed. Default: `untilMs`. */
  readonly instantMs?: number | undefined;
}

/** The ids that the state has for the volumes of one app, by `APP/VOLUME`. Undefined: the state knows none. */
export type VolumeIds = ReadonlyMap<string, string | undefined>;

/** A backup that is later than this after the state never counts as a part of the same run. */
const maxRunMs = 3_600_000;

/** The newest state gets the newest backups, and an earlier one those of its own time. */
export function chooseVolumes(point: RecoveryPoint, ids: VolumeIds, rules: SetRules = {}): Chosen {
  const { backups, state, untilMs } = point;
  const left = leftIds(backups);
  const isLeft = ({ id }: Backup): boolean => left.has(shortId(id));
  const ofCluster = backups.filter(({ cluster }) => cluster === state.cluster);
  // The state from before a reset gets the volumes from before it.
  const own = ofCluster.filter((each) => !(isLeft(state) && each.left && each.atMs > state.atMs));
  const isNewest = ofCluster.find(({ subject }) => subject === state.subject)?.id === state.id;
  const volumes = [...ids].map(([name, id]) => ({ name, series: own.filter((each) => isOf(each, name, id)) }));
  const sets = new Set(
    volumes.flatMap(({ series }) => {
      const limitMs = untilMs ?? (isNewest ? Number.POSITIVE_INFINITY : endOfRun(state, series));
      return series.filter(({ atMs }) => atMs <= limitMs).map(setOf);
    }),
  );
  const warnings: string[] = [];
  const candidates = volumes.map(({ name, series }) => {
    const timely = series.filter((each) => sets.has(setOf(each)));
    const first = series.at(-1);
    if (timely.length > 0 || first === undefined || untilMs !== undefined)
      return [name, withoutSuperseded(timely.map(viewOf))] as const;
    // It may be from after the damage, so the other volumes must not follow it into its set.
    warnings.push(
      `${name} has no backup from the time of the state. It gets its oldest one, which is ${formatDuration(first.atMs - state.atMs)} later.`,
    );
    return [name, [viewOf(first)]] as const;
  });
  const lacking = new Map([...ids].filter(([name]) => !new Map(candidates).get(name)?.length));
  const inherited = ofOrigin(point, lacking, rules);
  const chosen = chooseSets(
    new Map(candidates.map(([name, all]) => [name, all.length > 0 ? all : inherited(name)])),
    rules,
  );
  for (const { name, series } of volumes) {
    const taken = chosen.backups.get(name);
    const lacked = series.find((each) => isLeft(each) && each.atMs < (taken?.atMs ?? 0));
    if (lacked !== undefined)
      warnings.push(
        `${name} gets the data of a host that was reset to an earlier disk. To take the last backup from before that: stellwerk backups restore ${name} --backup ${shortId(lacked.id)}`,
      );
  }
  return { ...chosen, warnings: [...warnings, ...chosen.warnings] };
}

/** How far the log after a chosen backup is replayed. Null: not at all, because an earlier state was chosen by its id. */
export function replayOf(point: RecoveryPoint, backup: Backup): { readonly untilMs: number | undefined } | null {
  const { backups, state, untilMs } = point;
  if (backup.cluster !== state.cluster) {
    const original = originalOf(point);
    const replay = original && replayOf(original, backup);
    return replay ? { untilMs: replay.untilMs ?? state.origin?.atMs } : null;
  }
  const newest = backups.find(({ cluster, subject }) => cluster === state.cluster && subject === state.subject);
  return untilMs !== undefined || newest?.id === state.id ? { untilMs: point.instantMs ?? untilMs } : null;
}

/** The id also finds the backups from before a rename. */
function isOf({ subject, meta }: Backup, name: string, id: string | undefined): boolean {
  if (id === undefined || !meta?.volume) return subject === name;
  return meta.volume.id === id && subject.split('/')[0] === name.split('/')[0];
}

/** A run saves the state and the volumes one after the other, so the backup that belongs to a state may follow it. */
function endOfRun(state: Backup, series: readonly Backup[]): number {
  const before = series.find(({ atMs }) => atMs <= state.atMs);
  const after = series.findLast(({ atMs }) => atMs > state.atMs);
  if (after === undefined || before === undefined) return state.atMs;
  const isSameRun =
    state.run === undefined || after.run === undefined
      ? after.atMs - state.atMs < state.atMs - before.atMs
      : after.run === state.run && before.run !== state.run;
  return isSameRun && after.atMs - state.atMs <= maxRunMs ? after.atMs : state.atMs;
}

/** A recovered cluster may have no backup of its own yet, and never makes one of a volume that no release uses. */
function ofOrigin(point: RecoveryPoint, ids: VolumeIds, rules: SetRules) {
  const original = originalOf(point);
  const chosen = original && chooseVolumes(original, ids, rules);
  return (name: string) => [chosen?.backups.get(name) ?? []].flat();
}

/** The recovery with which the cluster began. */
function originalOf({ backups, state: { cluster, origin } }: RecoveryPoint): RecoveryPoint | undefined {
  // The original may have continued to run.
  const earlier = backups.filter((each) => each.cluster !== cluster && each.atMs <= (origin?.atMs ?? 0));
  const state = origin && earlier.find(({ id }) => shortId(id) === shortId(origin.backup));
  return state && { backups: earlier, state, untilMs: origin.untilMs, instantMs: origin.instantMs };
}
