// Chooses the backups for `backups restore`.

import type { Release } from '../../apps/model/release.ts';
import { utcText } from '../../base/time-text.ts';
import { otherBackupText, otherVersions } from '../databases/other-versions.ts';
import type { BackupView } from './model/api.ts';
import { type Chosen, chooseSets, isWithinPeriod, type SetRules, setOf, withoutSuperseded } from './sets.ts';

export interface Wishes extends SetRules {
  /** The id of this cluster. */
  readonly cluster: string | null;
  readonly backup?: string | undefined;
  readonly at?: number | undefined;
}

/** `all` is newest first. Throws unless each volume has a backup. */
export function chooseBackups(all: readonly BackupView[], volumes: readonly string[], wishes: Wishes): Chosen {
  const { cluster, backup, at } = wishes;
  const named = all.find(({ id }) => id === backup);
  if (backup !== undefined && named === undefined)
    throw new Error(`there is no backup ${backup}; see: stellwerk backups list --all`);
  if (named !== undefined && at !== undefined && at < named.atMs)
    throw new Error(`the backup ${backup} is of ${utcText(named.atMs)}, so --at cannot be earlier`);
  const candidatesOf = (volume: string): readonly BackupView[] => {
    if (named !== undefined) return volumes.length === 1 ? [named] : beside(all, named, volume);
    const own = all.filter(
      (each) => each.subject === volume && each.cluster === cluster && each.atMs <= (at ?? each.atMs),
    );
    const left = own.find(({ isLeft }) => isLeft);
    if (left !== undefined && left !== own[0])
      throw new Error(
        `${volume} was reset to an earlier disk, so its later backups lack writes that the one of ${utcText(left.atMs)} has. To take that one, add --backup ${left.id}. To take the newest, add --backup ${own[0]?.id}`,
      );
    const [newest] = own;
    if (newest !== undefined) {
      const series = own.filter((each) => each.volume?.id === newest.volume?.id);
      const former = own.find((each) => each.volume && each.volume.id !== newest.volume?.id);
      // With only --backup, a database would lose the commits in its saved log.
      const withLog = former?.logUntilMs !== undefined && at === undefined ? ' --at now' : '';
      // A deployment after an accidental removal creates an empty volume, which is saved at once.
      if (former !== undefined && isWithinPeriod(series.at(-1)?.atMs ?? 0, newest.atMs, wishes.everyMs))
        throw new Error(
          `${volume} was created anew, so its newest backup lacks the data that the one of ${utcText(former.atMs)} has. To take that one, add --backup ${former.id}${withLog}. To take the newest, add --backup ${newest.id}`,
        );
      return withoutSuperseded(series);
    }
    const until = at === undefined ? '' : ` up to ${utcText(at)}`;
    const other = all.find((each) => each.subject === volume && each.atMs <= (at ?? each.atMs));
    const way = other
      ? `. The cluster ${other.cluster} has one of ${utcText(other.atMs)}; to take it, use --backup ${other.id}`
      : '; see: stellwerk backups list --all';
    throw new Error(`this cluster has no backup of ${volume}${until}${way}`);
  };
  return chooseSets(new Map(volumes.map((volume) => [volume, candidatesOf(volume)])), wishes);
}

/** A warning if the log takes some of an app's volumes further than the others. `replayed` are names of volumes. */
export function replayWarnings(backups: Chosen['backups'], replayed: readonly string[]): readonly string[] {
  const others = [...backups].filter(([name]) => !replayed.includes(name));
  if (replayed.length === 0 || others.length === 0) return [];
  const [app] = replayed[0]?.split('/') ?? [];
  const times = others.map(([name, { atMs }]) => `${name} returns to ${utcText(atMs)}`).join(', ');
  return [
    `Only ${replayed.join(', ')} also gets later writes from a log, while ${times}. A program that needs them to match may fail. To keep them at one moment:  stellwerk backups restore ${app} --backup ${others[0]?.[1].id}`,
  ];
}

/** Throws if the wish leads to a backup of a database from before or after its upgrade. `hosts` are by APP/VOLUME. */
export function requireSameVersions(
  serving: Release,
  all: readonly BackupView[],
  hosts: ReadonlyMap<string, string>,
  wishes: Wishes,
): void {
  const { cluster, backup, at } = wishes;
  const named = all.find(({ id }) => id === backup);
  const own = all.filter(
    (each) => each.cluster === cluster && each.subject.startsWith(`${serving.app}/`) && each.atMs <= (at ?? each.atMs),
  );
  for (const { id, subject } of backup === undefined ? own : named ? [named] : []) {
    const [other] = otherVersions(serving, [subject.split('/')[1] ?? '']);
    const present = `${serving.app}/${other?.database.process.volumes[0]}`;
    const host = hosts.get(present);
    if (named && hosts.size === 1 && other?.database.engine.opensOlderFiles && !other.isNewer) continue;
    if (other && host !== undefined && (named || !own.some((each) => each.subject === present)))
      throw new Error(otherBackupText(other, id, host));
  }
}

/** Those of a removed app's volumes that its last run has saved. All, if none has a backup. */
export function lastSaved(all: readonly BackupView[], volumes: readonly string[], wishes: Wishes): readonly string[] {
  const named = all.find(({ id }) => id === wishes.backup);
  const [cluster, untilMs] = named ? [named.cluster, named.atMs] : [wishes.cluster, wishes.at];
  const own = all.filter(
    (each) => each.cluster === cluster && volumes.includes(each.subject) && each.atMs <= (untilMs ?? each.atMs),
  );
  const recent = own.filter(({ atMs }) => isWithinPeriod(atMs, own[0]?.atMs ?? atMs, wishes.everyMs));
  return own.length === 0 ? volumes : volumes.filter((volume) => recent.some(({ subject }) => subject === volume));
}

/** The backup of the volume in the set of `named`. If another host has saved the volume, the nearest one. */
function beside(all: readonly BackupView[], named: BackupView, volume: string): readonly BackupView[] {
  const subject = `${named.subject.split('/')[0]}/${volume.split('/')[1]}`;
  const distance = ({ atMs }: BackupView): number => Math.abs(atMs - named.atMs);
  const [nearest] = all
    .filter((each) => each.cluster === named.cluster && each.subject === subject)
    .sort((a, b) => distance(a) - distance(b));
  if (nearest !== undefined && (nearest.host !== named.host || setOf(nearest) === setOf(named))) return [nearest];
  throw new Error(
    `${subject} has no backup from the moment of ${named.id}. Choose another one, or restore the volumes one by one`,
  );
}
