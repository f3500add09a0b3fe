// The decisions of `stellwerk db restore`. The command, the web UI and the operation share them.

import { unreplayableText } from '../../apps/storage/model/log-notes.ts';
import { hostsReaching, rangeText, wholeSeconds } from '../../apps/storage/model/log-view.ts';
import type { VolumeView } from '../../apps/storage/model/view.ts';

export const restoreKind = 'db-restore';

export interface Restore {
  readonly app: string;
  readonly name: string;
  /** The result has the commits up to this instant. */
  readonly atMs: number;
  /** The app of a stage, whose database of the same name gets the data instead. */
  readonly into?: string | undefined;
  /** The lost hosts that are switched off. */
  readonly off?: readonly string[] | undefined;
}

/** The facts of the line that the operation prints when the files are in place. */
export interface Restored {
  readonly app: string;
  readonly name: string;
  readonly done: true;
  readonly atMs: number;
  /** Null: the replayed part of the log has none. */
  readonly lastCommitMs: number | null;
  /** The snapshot with the replaced files, and the command that restores it. Null: no host reports one. */
  readonly kept: string | null;
  readonly undo: string | null;
}

type TimeOf = (atMs: number) => string;

/** `title` is that of the database. */
export function rangeLines(
  title: string,
  { log, name, host, obstacle }: VolumeView,
  timeOf: TimeOf,
): readonly string[] {
  const ranges = wholeSeconds(log?.ranges ?? []);
  if (ranges.length > 0)
    return [`${title} can return to each second from:`, ...ranges.map((each) => `  ${rangeText(each, timeOf)}`)];
  if (log?.live?.isReplayable === false) return [unreplayableText(name)];
  const reason = obstacle === null ? 'Its log begins with its next snapshot' : `${host}: ${obstacle}`;
  return [`No host has a log of ${title} to return to. ${reason}.`];
}

export interface Wish {
  readonly title: string;
  readonly atMs: number;
  readonly nowMs: number;
  /** Why a host is not listed, by its name. */
  readonly silent: Readonly<Record<string, string>>;
}

/** Why no host can rewind the volume to that time, and what helps instead. Null: one can. */
export function timeRefusal(volume: VolumeView, { title, atMs, nowMs, silent }: Wish, timeOf: TimeOf): string | null {
  const ranges = rangeLines(title, volume, timeOf);
  if (atMs > nowMs) return [`${timeOf(atMs)} is in the future. It is ${timeOf(nowMs)}.`, ...ranges].join('\n');
  if (hostsReaching(volume.log, atMs, null).length > 0) return null;
  return [
    `${title} cannot return to ${timeOf(atMs)}.`,
    ...ranges,
    ...Object.entries(silent).map(([host, reason]) => `The log on ${host} is not listed: ${reason}`),
    ...otherWays(volume, atMs, timeOf),
  ].join('\n');
}

function otherWays({ app, name, filled, snapshots }: VolumeView, atMs: number, timeOf: TimeOf): readonly string[] {
  if (filled && atMs < filled.at)
    return [
      `Until the upgrade at ${timeOf(filled.at)}, the data was in ${app}/${filled.from}.`,
      `To return to it, run "stellwerk db upgrade ${app}/${filled.process} --undo", and repeat this command.`,
    ];
  const last = snapshots.findLast((each) => each.isHistory && each.removedAtMs === null && each.atMs <= atMs);
  return [
    ...(last === undefined
      ? []
      : [
          `The last snapshot before that time is from ${timeOf(last.atMs)}:  stellwerk volumes restore ${app}/${name} --at ${last.id}`,
        ]),
    `The backups may reach that time:  stellwerk backups restore ${app}/${name} --at TIME`,
  ];
}

/** The host on which the database continues. Only a lost volume leaves its host, for that of the result. */
export function destinationOf({ state, host }: VolumeView, hostOfResult: string): string {
  return state === 'lost' || host === null ? hostOfResult : host;
}

/** The snapshots with files that a promotion has replaced, and when it has. */
export function replacedFiles({ snapshots }: VolumeView): readonly { readonly id: string; readonly atMs: number }[] {
  return snapshots
    .flatMap(({ id, marks }) => marks.flatMap(({ reason, atMs }) => (reason === 'restore' ? { id, atMs } : [])))
    .sort((a, b) => a.atMs - b.atMs);
}
