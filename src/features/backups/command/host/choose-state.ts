// Chooses the backup of the state from which a cluster is recovered.

import { groupBy } from '../../../../base/group-by.ts';
import { utcText } from '../../../../base/time-text.ts';
import { aligned } from '../../../../terminal/table.ts';
import { leftIds } from '../../ancestry.ts';
import { type Backup, backupNamed, shortId, stateSubject, viewOf } from '../../catalog.ts';
import { leftText, originText } from '../show.ts';

export interface StateWishes {
  readonly backup?: string | undefined;
  readonly cluster?: string | undefined;
  readonly at?: number | undefined;
}

export function statesOf(backups: readonly Backup[], cluster: string | undefined): readonly Backup[] {
  const states = backups.filter((each) => each.subject === stateSubject && each.cluster === (cluster ?? each.cluster));
  if (states.length > 0) return states;
  throw new Error(`the repository has no backup of ${cluster === undefined ? 'a cluster' : `the cluster ${cluster}`}`);
}

/** The newest backup may be that of a new, empty cluster, so the operator chooses among several clusters. */
export function chooseState(backups: readonly Backup[], { backup, cluster, at }: StateWishes): Backup {
  const states = statesOf(backups, cluster);
  if (backup !== undefined) {
    if (!states.some(({ id }) => id.startsWith(backup)))
      throw new Error(`the repository has no backup ${backup} of a state; --list shows them`);
    return backupNamed(states, backup);
  }
  const newest = [...groupBy(states, (each) => each.cluster).values()].flatMap((each) => each.slice(0, 1));
  if (newest.length > 1) {
    const head = 'the repository has several clusters. Choose one with --cluster ID, or a state with --backup ID:';
    throw new Error([head, ...stateLines(newest).map((line) => `  ${line}`)].join('\n'));
  }
  const state = states.find(({ atMs }) => atMs <= (at ?? atMs));
  const left = state && leftBefore(states, state);
  if (state !== undefined && left !== undefined)
    throw new Error(
      `the cluster was reset to an earlier disk, so its backup ${shortId(state.id)} of ${utcText(state.atMs)} lacks changes that the one of ${utcText(left.atMs)} has. To return to the time before the reset, add --backup ${shortId(left.id)}. To continue with the reset cluster, add --backup ${shortId(state.id)}`,
    );
  if (state !== undefined) return state;
  throw new Error(`the oldest backup of the state is of ${utcText(states.at(-1)?.atMs ?? 0)}`);
}

/** The last state from before a reset that `state` has followed. */
function leftBefore(states: readonly Backup[], state: Backup): Backup | undefined {
  const left = leftIds(states);
  return states.find((each) => left.has(shortId(each.id)) && each.atMs < state.atMs);
}

/** A state knows nothing of later changes, so it gives access back to those who have lost it since. */
export function olderStateLines(backups: readonly Backup[], state: Backup): readonly string[] {
  const states = statesOf(backups, state.cluster);
  const left = leftBefore(states, state);
  if (left === undefined && !states.some(({ atMs }) => atMs > state.atMs)) return [];
  return [
    left === undefined
      ? `warning: this is not the newest state. People, keys, rights and secrets are those of ${utcText(state.atMs)}.`
      : `warning: this state is from a disk that was reset, and lacks changes that the backup ${shortId(left.id)} has.`,
    'A key that was removed since then is admitted again, and releases that were distrusted since then may run.',
    'After the recovery, repeat each later change of rights and secrets, and each of these commands:',
    '  stellwerk users remove NAME',
    '  stellwerk users remove NAME --stolen',
    '  stellwerk users change NAME NEW_KEY --stolen',
    '  stellwerk keys replace root@HOST',
  ];
}

export function stateLines(states: readonly Backup[]): readonly string[] {
  const left = leftIds(states);
  return aligned(
    states.map((state) => {
      const apps = new Set(state.parts.flatMap(({ image }) => image?.split('/')[2] ?? []));
      const head = [shortId(state.id), `cluster ${state.cluster}`, utcText(state.atMs), state.host];
      return [
        ...head,
        `apps: ${[...apps].join(', ') || 'none'}`,
        [originText(viewOf(state)), left.has(shortId(state.id)) && leftText].filter(Boolean).join('; '),
      ];
    }),
  );
}
