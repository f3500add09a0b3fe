// Makes snapshots the content of their volumes, and tells the user how to undo that.

import { printCopiedAccess } from '../../../apps/deployment/cluster/copied-data.ts';
import { appView, requireActive, sendAction } from '../../../apps/deployment/cluster/requests.ts';
import { titleOf, volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import { lossesOf } from '../../../apps/deployment/cluster/written.ts';
import { keptIds, type Moment, skewText, takenWith } from '../../../apps/storage/model/choose.ts';
import { reaches } from '../../../apps/storage/model/log-view.ts';
import { endedRunsLines, usersOf } from '../../../apps/storage/model/restore-effects.ts';
import { reasonText } from '../../../apps/storage/model/summary.ts';
import type { VolumesView, VolumeView } from '../../../apps/storage/model/view.ts';
import { agoText } from '../../../base/durations.ts';
import { groupBy } from '../../../base/group-by.ts';
import { timeText } from '../../../base/time-text.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits, PartlyDone } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import { confirm } from '../../../terminal/ask.ts';
import { warn } from '../../../terminal/tell.ts';
import { inSteps, partlyDoneText } from '../../remote/interrupt.ts';
import type { WaitOptions } from '../../remote/options.ts';
import type { Session } from '../../remote/session.ts';
import { settle } from '../change.ts';
import { confirmedHosts, type OffOptions } from '../host-off.ts';
import { awayHostOf, knownState, lostAmong } from '../lost-volumes.ts';
import { chosen, someVolumes } from './requests.ts';

export interface ReplaceOptions extends WaitOptions, OffOptions {
  readonly yes: boolean;
}

export interface Promotion {
  readonly name: string;
  readonly host: string;
  readonly snapshot: string;
}

/** Says what replacing the files means, and asks. Returns the lost hosts that the user has confirmed to be off. */
export async function announce(
  session: Session,
  app: string,
  names: readonly string[],
  options: OffOptions & { readonly yes: boolean },
): Promise<readonly string[]> {
  const view = await appView(session.cluster, app);
  const stops = usersOf(view, names);
  warn(...endedRunsLines(view, names), ...(await lossesOf(session.cluster, app, stops, 'The restore')));
  const away = awayHostOf(lostAmong((await knownState(session.cluster))?.apps[app], names));
  if (away === undefined) {
    const stop = stops.length === 0 ? '' : `This stops ${stops.join(', ')} for a moment. `;
    session.print({ app, stops }, `${stop}The present files are kept as a snapshot for a week.`);
  } else {
    session.print(
      { app, stops },
      `The present files stay on ${away}, which keeps them as diverged data when it returns.`,
    );
  }
  const off = await confirmedHosts(session.cluster, app, names, options);
  if (!options.yes) await confirm('Replace the files?');
  return off;
}

/** The former host of a volume keeps its folder when it gets the schedule. */
const keepingMs = 10_000;

/** The command that brings back what the volumes had in `before`. Null: there was nothing, or no host reports it. */
export async function undoCommand(
  { cluster }: Session,
  before: VolumesView,
  app: string,
  names: readonly string[],
): Promise<string | null> {
  const former = before.volumes.filter(({ name, host, state }) => names.includes(name) && host && state !== 'lost');
  const look = async (): Promise<readonly string[] | null> => keptIds(former, (await volumesOn(cluster, app)).volumes);
  const ids = await poll(clockOf(cluster), keepingMs, look, (found) => found !== null);
  if (former.length === 0 || ids === null) return null;
  return `stellwerk volumes restore ${former.map(titleOf).join(' ')} --at ${ids.join()}`;
}

/** Returns the exit code when the processes run again. */
export async function promote(
  session: Session,
  app: string,
  promotions: readonly Promotion[],
  { deadline, off }: WaitOptions & { readonly off: readonly string[] },
): Promise<number> {
  const { cluster, print } = session;
  const before = await volumesOn(cluster, app);
  const generations: Record<string, number> = {};
  let [revision, refusal]: [number, Error | null] = [0, null];
  const byHost = groupBy(promotions, (each) => each.host);
  for (const [host, group] of byHost) {
    const snapshots = Object.fromEntries(group.map(({ name, snapshot }) => [name, snapshot]));
    try {
      const send = () =>
        sendAction(cluster, app, { action: 'promote', host, snapshots, ...(off.length > 0 && { off }) });
      const answer = await (host === [...byHost.keys()].at(-1) ? send() : inSteps(partlyDoneText, send));
      revision = answer.revision;
      Object.assign(generations, answer.generations);
    } catch (error) {
      if (revision === 0) throw error;
      refusal = new PartlyDone(`${Object.keys(snapshots).join(', ')} is unchanged: ${(error as Error).message}`);
    }
  }
  const names = Object.keys(generations);
  const isDone = ({ name, state, generation }: VolumeView): boolean =>
    state === 'ready' && (generation ?? 0) >= (generations[name] ?? Number.POSITIVE_INFINITY);
  const look = async (): Promise<number> => (await volumesOn(cluster, app)).volumes.filter(isDone).length;
  if ((await poll(clockOf(cluster), deadline, look, (count) => count === names.length)) < names.length) {
    print({ app, done: false }, `The files are not replaced yet. The cluster continues; see:  stellwerk status ${app}`);
    return exits.partly;
  }
  const undo = await undoCommand(session, before, app, names);
  print(
    { app, done: true, volumes: promotions.filter(({ name }) => names.includes(name)), undo },
    `The files of ${names.map((name) => `${app}/${name}`).join(', ')} are in place.`,
    ...(undo === null ? [] : [`To undo it:  ${undo}`]),
  );
  await printCopiedAccess(cluster, app, print);
  const users = usersOf(await appView(cluster, app), names);
  const code = users.length === 0 ? exits.fine : await settle(session, { app, revision, names: users, deadline });
  if (refusal !== null) throw refusal;
  return code;
}

export async function restore(
  session: Session,
  words: readonly string[],
  options: ReplaceOptions & { readonly at: Moment },
): Promise<number> {
  const { app, view, volumes } = await someVolumes(session, words);
  requireActive(await appView(session.cluster, app));
  const choices = chosen(volumes, options.at, view.silent);
  const removed = choices.find(({ snapshot }) => snapshot.removedAtMs !== null)?.volume;
  if (removed !== undefined)
    throw new Error(
      `that snapshot is of a removed volume; first run: stellwerk volumes remove ${titleOf(removed)} --undo`,
    );
  for (const { volume, snapshot, host } of choices) {
    const { id, atMs } = snapshot;
    session.print(
      { app, volume: volume.name, snapshot: id, atMs, host },
      `${titleOf(volume)} returns to ${timeText(atMs)} (${agoText(atMs, Date.now())}): snapshot ${id}, ${reasonText(snapshot)}.`,
      ...(host === volume.host ? [] : [`It continues on ${host}, which has that snapshot.`]),
      ...('atMs' in options.at && volume.log?.database && reaches(volume.log.ranges, options.at.atMs)
        ? [`To return to the exact second instead:  stellwerk db restore ${app}/${volume.log.database} --at TIME`]
        : []),
    );
  }
  // Whoever names all snapshots has chosen the mix, as the command that undoes a restore does.
  const skew = 'ids' in options.at && options.at.ids.length === choices.length ? null : skewText(choices);
  if (skew !== null) session.print({ app, warning: skew }, skew);
  const others = view.volumes.filter(
    (other) => !volumes.includes(other) && choices.some(({ snapshot }) => takenWith(snapshot, other) !== null),
  );
  if (others.length > 0)
    session.print(
      { app, unchanged: others.map(({ name }) => name) },
      `The snapshot was taken together with one of ${others.map(titleOf).join(', ')}, which stays as it is. To restore all volumes, name only the app.`,
    );
  const promotions = choices.map(({ volume, snapshot, host }) => ({ name: volume.name, snapshot: snapshot.id, host }));
  const off = await announce(
    session,
    app,
    promotions.map(({ name }) => name),
    options,
  );
  return promote(session, app, promotions, { ...options, off });
}
