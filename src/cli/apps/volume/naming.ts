// Renames and removes volumes. The command sends an action, and follows the order that the scheduler gives to the hosts.

import { followOrder } from '../../../apps/deployment/cluster/orders.ts';
import { ActionRefused, appView, sendAction } from '../../../apps/deployment/cluster/requests.ts';
import { titleOf, volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import { lossesOf } from '../../../apps/deployment/cluster/written.ts';
import type { VolumeOrder } from '../../../apps/model/volume-orders.ts';
import { usersOf } from '../../../apps/storage/model/restore-effects.ts';
import { keptMs, reasonText } from '../../../apps/storage/model/summary.ts';
import type { VolumesView, VolumeView } from '../../../apps/storage/model/view.ts';
import { timeText } from '../../../base/time-text.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits, PartlyDone } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import { confirm } from '../../../terminal/ask.ts';
import { warn } from '../../../terminal/tell.ts';
import type { Session } from '../../remote/session.ts';
import { settle } from '../change.ts';
import { oneVolume, unlistedText, volumeName, volumeNamed } from './requests.ts';
import type { ReplaceOptions } from './restore.ts';
import { walk } from './walk.ts';

function failIfAny(errors: readonly string[]): void {
  if (errors.length > 0) throw new PartlyDone(`${errors.join('\n')}\nRun this command again to complete it.`);
}

/** Hosts keep the folders of apps that the scheduler has never known. */
function ignoreUnknown(error: unknown): null {
  if (error instanceof ActionRefused && error.code === 'no-app') return null;
  throw error;
}

async function lookUp({ cluster }: Session, app: string, name: string): Promise<VolumeView | undefined> {
  return (await volumesOn(cluster, app)).volumes.find((volume) => volume.name === name);
}

/** The open order that removes the volume or brings it back. Only a silent host may have data of it. */
function removalOrder({ ordered }: VolumesView, name: string): VolumeOrder | undefined {
  return ordered?.orders.findLast(({ kind, volume }) => volume === name && (kind === 'remove' || kind === 'unremove'));
}

async function untilReady(session: Session, app: string, name: string, deadline: number): Promise<void> {
  const look = async () => (await lookUp(session, app, name))?.state;
  if ((await poll(clockOf(session.cluster), deadline, look, (state) => state === 'ready')) !== 'ready')
    throw new PartlyDone(`the scheduler has not confirmed ${app}/${name} yet; see: stellwerk status ${app}`);
}

export async function rename(session: Session, word: string, next: string, options: ReplaceOptions): Promise<number> {
  const { cluster, print } = session;
  const { app, name } = await volumeName(session, word);
  const to = next.startsWith(`${app}/`) ? next.slice(app.length + 1) : next;
  const before = await appView(cluster, app);
  const stops = usersOf(before, [name]);
  warn(...(await lossesOf(cluster, app, stops, 'The rename')));
  if (stops.length > 0 && !options.yes)
    await confirm(`This stops ${stops.join(', ')} until you deploy a release with the name "${to}". Rename it?`);
  const answer = await sendAction(cluster, app, { action: 'rename-volume', volume: name, to });
  const { revision } = answer;
  failIfAny((await followOrder(cluster, app, answer, options.deadline, warn)) ?? []);
  await untilReady(session, app, to, options.deadline);
  const undo = `stellwerk volumes rename ${app}/${to} ${name}`;
  print(
    { app, volume: to, from: name, stopped: stops, undo },
    `${app}/${name} is now called ${app}/${to}.`,
    ...(stops.length === 0
      ? []
      : [`Stopped: ${stops.join(', ')}. Use the new name in the project, and run:  stellwerk deploy`]),
    `To undo it:  ${undo}`,
  );
  const starts = usersOf(before, [to]);
  if (starts.length === 0) return exits.fine;
  return settle(session, { app, revision, names: starts, deadline: options.deadline });
}

export async function remove(session: Session, word: string, { yes, deadline }: ReplaceOptions): Promise<number> {
  const { cluster, print } = session;
  const { app, name } = await volumeName(session, word);
  const view = await volumesOn(cluster, app);
  if (view.formerNames.includes(`${app}/${name}`) && !view.volumes.some((volume) => volume.name === name)) {
    await sendAction(cluster, app, { action: 'remove-volume', volume: name });
    print({ app, volume: name, removed: true }, `A new release can use the name "${name}" for a new volume.`);
    return exits.fine;
  }
  const volume = { app, name };
  const isUnseen = removalOrder(view, name) !== undefined && !view.volumes.some((each) => each.name === name);
  const { host: home = null, hosts = [], state }: Partial<VolumeView> = isUnseen ? {} : volumeNamed(view, volume);
  if (state !== 'lost' && home !== null && !hosts.includes(home) && view.silent[home] !== undefined)
    throw new Error(`${home}: ${view.silent[home]}`);
  if (!yes) await confirm(`Remove ${titleOf(volume)} with its snapshots and copies?`);
  const answer = await sendAction(cluster, app, { action: 'remove-volume', volume: name }).catch(ignoreUnknown);
  const refusals = await followOrder(cluster, app, answer, deadline, warn);
  failIfAny(refusals ?? (await walk(cluster, hosts, [app, name, 'remove'], {}, deadline)));
  if (refusals === null)
    for (const [host, reason] of Object.entries(view.silent)) warn(`any copy on ${host} stays: ${reason}`);
  const after = await lookUp(session, app, name);
  const removedAtMs = Math.max(0, ...(after?.snapshots ?? []).map((each) => each.removedAtMs ?? 0));
  const undo = removedAtMs === 0 ? null : `stellwerk volumes remove ${titleOf(volume)} --undo`;
  print(
    { app, volume: name, removed: true, undo },
    `${titleOf(volume)} is removed.`,
    ...(undo === null ? [] : [`To undo it until ${timeText(removedAtMs + keptMs)}:  ${undo}`]),
  );
  return exits.fine;
}

/** An earlier volume of the same name may have been removed on another host. It must not return instead of the last one. */
export function hostsOfLastRemoval({ snapshots }: Pick<VolumeView, 'snapshots'>): readonly string[] {
  const lastMs = Math.max(0, ...snapshots.map(({ removedAtMs }) => removedAtMs ?? 0));
  const sinceMs = Math.min(
    lastMs,
    ...snapshots.flatMap(({ removedAtMs, atMs }) => (removedAtMs === lastMs ? atMs : [])),
  );
  const last = snapshots.filter(({ removedAtMs }) => removedAtMs !== null && removedAtMs >= sinceMs);
  return [...new Set(last.flatMap(({ hosts }) => hosts))];
}

export async function unremove(session: Session, word: string, { yes, deadline }: ReplaceOptions): Promise<number> {
  const { cluster, print } = session;
  const { view, volume } = await oneVolume(session, word);
  const { app, name } = volume;
  const open = removalOrder(view, name);
  const hosts = hostsOfLastRemoval(volume);
  if (volume.generation !== null && hosts.length > 0 && open?.kind !== 'unremove')
    throw new Error(
      `there is a new volume ${titleOf(volume)}; rename it first and deploy with its new name, or export a removed snapshot with --at`,
    );
  if (hosts.length === 0 && open === undefined) throw new Error(`${titleOf(volume)} is not removed`);
  // After the rename of a newer volume, the serving release still has this name.
  const starts = usersOf(await appView(cluster, app), [name]);
  if (starts.length > 0 && volume.generation === null) {
    warn(`the serving release uses the name "${name}", so this starts ${starts.join(', ')} with the data that returns`);
    if (!yes) await confirm(`Bring back ${titleOf(volume)}?`);
  }
  const action = { action: 'unremove-volume', volume: name } as const;
  const answer = await sendAction(cluster, app, action).catch(ignoreUnknown);
  const refusals = await followOrder(cluster, app, answer, deadline, warn);
  failIfAny(refusals ?? (await walk(cluster, hosts, [app, name, 'unremove'], {}, deadline)));
  const after = await volumesOn(cluster, app);
  const { host, generation, state: reached } = volumeNamed(after, volume);
  if (refusals !== null && generation === null) {
    if (removalOrder(after, name)?.kind === 'unremove')
      throw new PartlyDone(`${titleOf(volume)} waits for a host that does not answer, and may have its folder`);
    if (host !== null)
      failIfAny([`the folder of ${titleOf(volume)} on ${host} is not its last one, and may lack writes`]);
    if (reached === 'removed') failIfAny([`no host has brought back ${titleOf(volume)}`]);
  }
  if (host === null) {
    print(
      { app, volume: name, host },
      `The snapshots of ${titleOf(volume)} are back, but no host has its folder.`,
      `To continue with the last one:  stellwerk volumes restore ${titleOf(volume)} --at now`,
    );
    return exits.partly;
  }
  if (refusals !== null) await untilReady(session, app, name, deadline);
  print({ app, volume: name, host }, `${titleOf(volume)} is back on ${host}. A release that names it gets its data.`);
  return exits.fine;
}

export async function discard(
  session: Session,
  word: string,
  id: string,
  { yes, deadline }: ReplaceOptions,
): Promise<number> {
  const { view, volume } = await oneVolume(session, word);
  const { app, name } = volume;
  const snapshot = volume.snapshots.find((each) => each.id === id);
  if (snapshot === undefined)
    throw new Error(
      `${titleOf(volume)} has no snapshot ${id}${unlistedText(view.silent)}; see: stellwerk volumes snapshots ${titleOf(volume)}`,
    );
  if (volume.state === 'lost') throw new Error(`${titleOf(volume)} is lost, so its snapshots may be all that is left`);
  if (!yes)
    await confirm(
      `Delete the snapshot of ${timeText(snapshot.atMs)} (${reasonText(snapshot)})? This cannot be undone.`,
    );
  const { cluster } = session;
  const action = { action: 'discard-snapshot', volume: name, snapshot: id } as const;
  const answer = await sendAction(cluster, app, action).catch(ignoreUnknown);
  const errors =
    (await followOrder(cluster, app, answer, deadline, warn)) ??
    (await walk(cluster, snapshot.hosts, [app, name, 'discard'], { snapshot: id }));
  if (errors.length >= snapshot.hosts.length) throw new Error(errors.join('\n'));
  failIfAny(errors);
  session.print({ app, volume: name, snapshot: id, removed: true }, `The snapshot ${id} is deleted.`);
  return exits.fine;
}
