// The subcommands that list volumes and snapshots, and take snapshots.

import { randomUUID } from 'node:crypto';
import { appNamed, appsView, requireSchedule } from '../../../apps/deployment/cluster/requests.ts';
import { operate, titleOf, volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import type { CopyView } from '../../../apps/model/api.ts';
import {
  reasonText,
  stateText,
  summaryOf,
  type VolumeSummary,
  volumeNotes,
} from '../../../apps/storage/model/summary.ts';
import type { VolumesView } from '../../../apps/storage/model/view.ts';
import { agoText, formatDuration } from '../../../base/durations.ts';
import { groupBy } from '../../../base/group-by.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { timeText } from '../../../base/time-text.ts';
import { ask } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { aligned } from '../../../terminal/table.ts';
import { warn } from '../../../terminal/tell.ts';
import type { Session } from '../../remote/session.ts';
import { oneVolume, someVolumes } from './requests.ts';

const none = '-';

function copyText({ host, state, upTo }: CopyView, nowMs: number): string {
  const age = upTo === null ? [] : [`${formatDuration(nowMs - upTo)} old`];
  return `${host} (${[...(state === 'current' && upTo !== null ? [] : [state]), ...age].join(', ')})`;
}

function backupText({ backup }: VolumeSummary, nowMs: number): string {
  if (backup === null || backup === 'excluded') return backup === null ? none : 'off';
  return (backup.last === null ? 'none yet' : agoText(backup.last.atMs, nowMs)) + (backup.isOverdue ? ', overdue' : '');
}

export function listLines(volumes: readonly VolumeSummary[], nowMs: number): readonly string[] {
  const rows = volumes.map((volume) => {
    const { host, bytes, limitBytes, storage, snapshots } = volume;
    const [last, state] = [snapshots.at(-1), stateText(volume)];
    return [
      titleOf(volume) + (state === null ? '' : ` (${state})`),
      ...[bytes, limitBytes].map((each) => (each === null ? none : formatBytes(each))),
      host ?? none,
      storage?.copies.map((copy) => copyText(copy, nowMs)).join(', ') || none,
      last === undefined ? none : `${snapshots.length}, last ${agoText(last.atMs, nowMs)}`,
      backupText(volume, nowMs),
    ];
  });
  const notes = volumes.flatMap((volume) => volumeNotes(volume, timeText).map((note) => `${titleOf(volume)}: ${note}`));
  return [
    ...aligned([['VOLUME', 'SIZE', 'LIMIT', 'HOST', 'COPIES', 'SNAPSHOTS', 'BACKUP'], ...rows], { gap: '   ' }),
    ...(notes.length === 0 ? [] : ['', ...notes]),
  ];
}

/** The notes of a volume name its own host already. */
function warnOfSilentHosts({ silent, volumes }: VolumesView): void {
  for (const [host, reason] of Object.entries(silent)) {
    if (!volumes.some((volume) => volume.host === host && volume.state !== 'lost'))
      warn(`the snapshots on ${host} are not listed: ${reason}`);
  }
}

/** `app` is null for all apps. */
export async function list({ cluster, print }: Session, app: string | null): Promise<number> {
  const [view, all, reply] = await Promise.all([
    volumesOn(cluster, app),
    appsView(cluster),
    ask(cluster, 'GET /v1/cluster-backups'),
  ]);
  const { apps = [] } = all;
  if (view.volumes.length === 0) {
    requireSchedule(all);
    print({ volumes: [] }, app === null ? 'There are no volumes.' : `${appNamed({ apps }, app).name} has no volumes.`);
    return exits.fine;
  }
  const backups = reply.ok ? reply.value : null;
  const volumes = view.volumes.map((volume) =>
    summaryOf(
      volume,
      apps.find(({ name }) => name === volume.app),
      backups,
    ),
  );
  warnOfSilentHosts(view);
  print({ volumes }, ...listLines(volumes, Date.now()));
  return exits.fine;
}

export async function listSnapshots(session: Session, word: string): Promise<number> {
  const { view, volume } = await oneVolume(session, word);
  const { app, name, snapshots, obstacle, host } = volume;
  const rows = snapshots.map((each) => [
    ...[each.id, timeText(each.atMs), formatDuration(Date.now() - each.atMs)],
    ...[each.hosts.join(', '), reasonText(each)],
  ]);
  warnOfSilentHosts(view);
  session.print(
    { app, volume: name, snapshots },
    ...(rows.length === 0
      ? [`${titleOf(volume)} has no snapshots.`]
      : aligned([['SNAPSHOT', 'TIME', 'AGE', 'HOSTS', 'REASON'], ...rows], { gap: '   ' })),
    ...(obstacle === null ? [] : [`It gets no snapshots on ${host}: ${obstacle}.`]),
  );
  return exits.fine;
}

export async function takeSnapshots(session: Session, words: readonly string[]): Promise<number> {
  const { app, volumes } = await someVolumes(session, words);
  const label = randomUUID();
  const able = volumes.filter(({ host, obstacle }) => host !== null && obstacle === null);
  const failures = volumes
    .filter((volume) => !able.includes(volume))
    .map(
      (each) =>
        `${titleOf(each)} gets no snapshot: ${each.obstacle ? `${each.host}: ${each.obstacle}` : 'it has no folder'}`,
    );
  const onHosts = [...groupBy(able, ({ host }) => host ?? '')].map(async ([host, group]) => {
    const names = group.map(({ name }) => name);
    const { snapshots = [] } = await operate(session.cluster, [app, names.join(), 'snapshot'], { host, label });
    return snapshots.map(({ id, atMs }, index) => ({ app, volume: names[index], host, snapshot: id, atMs }));
  });
  const results = await Promise.allSettled(onHosts);
  const taken = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as Error] : []));
  if (taken.length === 0) throw errors[0] ?? new Error(failures.join('\n'));
  for (const each of taken) {
    const isOld = able.some(({ snapshots }) => snapshots.some(({ id }) => id === each.snapshot));
    const remark = isOld ? `; nothing has changed since ${timeText(each.atMs)}` : '';
    session.print(each, `${app}/${each.volume}: snapshot ${each.snapshot}${remark}`);
  }
  for (const text of [...failures, ...errors.map(({ message }) => message)]) warn(text);
  return taken.length < volumes.length ? exits.partly : exits.fine;
}
