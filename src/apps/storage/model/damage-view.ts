// What people are told about damaged files, and about a pool that does not mount.
import { type Advice, advice, adviceText, command, stellwerk } from '../../../base/advice.ts';
import type { AppState } from '../../model/state.ts';
import type { DamagedFile, ErrorCounts, KeeperList, KeptVolume, Snapshot } from './keeper-api.ts';
import { replicasOf } from './replicas.ts';

export interface Damage {
  /** `APP/VOLUME` */
  readonly volume: string;
  readonly of: 'live' | 'copy' | 'snapshots';
  readonly files: readonly DamagedFile[];
  /** Their ids, oldest first. */
  readonly snapshots: readonly string[];
  /** For the live volume: the id of its last snapshot without damage. */
  readonly sound?: string | undefined;
}

export function liveDamageOf({ live, snapshots }: KeptVolume): readonly DamagedFile[] | undefined {
  return snapshots.find(({ id }) => id === live?.last)?.damaged;
}

/** The worst damage of each volume on a host. Snapshots share their blocks, so older ones are usually hit as well. */
export function damageOn({ volumes }: Pick<KeeperList, 'volumes'>): readonly Damage[] {
  return Object.entries(volumes).flatMap(([volume, kept]): readonly Damage[] => {
    const hit = kept.snapshots.filter(({ damaged }) => damaged);
    const [live, snapshots] = [liveDamageOf(kept), hit.map(({ id }) => id)];
    const sound = kept.snapshots.findLast(({ damaged }) => !damaged)?.id;
    if (live !== undefined) return [{ volume, of: 'live', files: live, snapshots, sound }];
    const copies = hit.filter((each) => replicasOf([each]).length > 0);
    if (copies.length > 0) return [{ volume, of: 'copy', files: filesOf(copies), snapshots }];
    return hit.length === 0 ? [] : [{ volume, of: 'snapshots', files: filesOf(hit), snapshots }];
  });
}

function filesOf(snapshots: readonly Snapshot[]): readonly DamagedFile[] {
  return snapshots.flatMap(({ damaged = [] }) => damaged);
}

/** Programs choose these names, so control characters are escaped. */
export function filesText(files: readonly DamagedFile[]): string {
  const names = [...new Set(files.map(({ path }) => JSON.stringify(path)))];
  if (names.length === 1) return `the file ${names[0]}`;
  return `the files ${names.slice(0, 3).join(', ')}${names.length > 3 ? ' and others' : ''}`;
}

export function damageText({ volume, of, files, snapshots }: Damage): string {
  const some =
    snapshots.length === 1
      ? `The snapshot ${snapshots[0]} of ${volume} is`
      : `${snapshots.length} snapshots of ${volume} are`;
  const subject = { live: `The live volume ${volume} is`, copy: `The copy of ${volume} is`, snapshots: some }[of];
  return `${subject} damaged: ${filesText(files)} cannot be read`;
}

/** For the status of an app. The problems of the hosts name the files. */
export function damageWarnings({ identities }: AppState): readonly string[] {
  return Object.entries(identities).flatMap(([name, { host, damaged, damaged_copies = {} }]) =>
    [
      ...(damaged ? [`The volume "${name}" on ${host}`] : []),
      ...Object.keys(damaged_copies).map((each) => `The copy of the volume "${name}" on ${each}`),
    ].map((subject) => adviceText(advice`${subject} has a damaged file. See: ${stellwerk('status')}`)),
  );
}

export function errorsText(errors: ErrorCounts): string {
  return Object.entries(errors)
    .map(([name, count]) => `${name}: ${count}`)
    .join(', ');
}

/** `source` is the pool file or the device. */
export function repairAdvice(source: string): Advice {
  const [mount, rescue] = [stellwerk('pool', 'mount'), command('btrfs', 'rescue', 'super-recover', '-y', source)];
  return advice`Run ${mount} there. If it reports a bad superblock, run ${rescue} and mount again. docs/reference/damage.md has the further steps.`;
}
