// Renames and removes volumes. The scheduler agrees first, then the keepers follow. Each step can be repeated.
import { keptMs, reasonText } from '../../../apps/storage/model/summary.ts';
import type { VolumeView } from '../../../apps/storage/model/view.ts';
import { exits, PartlyDone } from '../../../client/exits.ts';
import { canAsk, confirm } from '../../../terminal/ask.ts';
import type { WaitOptions } from '../../remote/options.ts';
import type { Session } from '../../remote/session.ts';
import { poll } from '../../remote/watch.ts';
import { settle } from '../change.ts';
import { appView, Refusal, sendAction } from '../requests.ts';
import { oneVolume, operate, titleOf, volumeName, volumeNamed, volumesOn, warn } from './requests.ts';
import { type ReplaceOptions, usersOf } from './restore.ts';
import { timeText } from './time.ts';

/** Works on one host after the other. Returns the errors. */
async function onHosts(hosts: readonly string[], work: (host: string) => Promise<unknown>): Promise<readonly string[]> {
  const errors: string[] = [];
  for (const host of hosts) await work(host).catch(({ message }: Error) => errors.push(message));
  return errors;
}

function failIfAny(errors: readonly string[]): void {
  if (errors.length > 0) throw new PartlyDone(`${errors.join('\n')}\nRun this command again to complete it.`);
}

/** Hosts keep the folders of apps that the scheduler has never known. */
function ignoreUnknownApp(error: unknown): null {
  if (error instanceof Refusal && error.message.startsWith('There is no app')) return null;
  throw error;
}

async function untilReady({ cluster }: Session, app: string, name: string, deadline: number): Promise<void> {
  const look = async () => (await volumesOn(cluster, app)).volumes.find((volume) => volume.name === name)?.state;
  if ((await poll(deadline, look, (state) => state === 'ready')) !== 'ready')
    throw new PartlyDone(`the scheduler has not confirmed ${app}/${name} yet; see: stellwerk status ${app}`);
}

export async function rename(session: Session, word: string, next: string, options: ReplaceOptions): Promise<number> {
  const { cluster, print } = session;
  const { app, name } = await volumeName(session, word);
  const to = next.startsWith(`${app}/`) ? next.slice(app.length + 1) : next;
  const before = await appView(cluster, app);
  const stops = usersOf(before, [name]);
  if (stops.length > 0 && !options.yes && canAsk())
    await confirm(`This stops ${stops.join(', ')} until you deploy a release with the name "${to}". Rename it?`);
  const { host: home, revision } = await sendAction(cluster, app, { action: 'rename-volume', volume: name, to });
  const hosts = (await volumesOn(cluster, app)).volumes.find((volume) => volume.name === name)?.hosts ?? [];
  // Copies resume when the folder has its new name, and must find their snapshots under that name.
  const ordered = hosts.toSorted((a, b) => Number(a === home) - Number(b === home));
  failIfAny(await onHosts(ordered, (host) => operate(cluster, [app, name, 'rename'], { host, to }, options.deadline)));
  await untilReady(session, app, to, options.deadline);
  const undo = `stellwerk volume rename ${app}/${to} ${name}`;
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
  const volume = volumeNamed(view, { app, name });
  const { host: home, hosts, state } = volume;
  if (state !== 'lost' && home !== null && !hosts.includes(home) && view.silent[home] !== undefined)
    throw new Error(`${home}: ${view.silent[home]}`);
  if (!yes && canAsk()) await confirm(`Remove ${titleOf(volume)} with its snapshots and copies?`);
  await sendAction(cluster, app, { action: 'remove-volume', volume: name }).catch(ignoreUnknownApp);
  failIfAny(await onHosts(hosts, (host) => operate(cluster, [app, name, 'remove'], { host }, deadline)));
  for (const [host, reason] of Object.entries(view.silent)) warn(`any copy on ${host} stays: ${reason}`);
  const after = (await volumesOn(cluster, app)).volumes.find((each) => each.name === name);
  const removedAtMs = Math.max(0, ...(after?.snapshots ?? []).map((each) => each.removedAtMs ?? 0));
  const undo = removedAtMs === 0 ? null : `stellwerk volume remove ${titleOf(volume)} --undo`;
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

export async function unremove(session: Session, word: string, { deadline }: WaitOptions): Promise<number> {
  const { cluster, print } = session;
  const { volume } = await oneVolume(session, word);
  const { app, name, state } = volume;
  const hosts = hostsOfLastRemoval(volume);
  if (volume.generation !== null && hosts.length > 0)
    throw new Error(
      `there is a new volume ${titleOf(volume)}; rename it first, or export a removed snapshot with --at`,
    );
  if (hosts.length === 0 && state !== 'unlisted') throw new Error(`${titleOf(volume)} is not removed`);
  failIfAny(await onHosts(hosts, (host) => operate(cluster, [app, name, 'unremove'], { host }, deadline)));
  const { host } = volumeNamed(await volumesOn(cluster, app), volume);
  if (host === null) {
    print(
      { app, volume: name, host },
      `The snapshots of ${titleOf(volume)} are back, but no host has its folder.`,
      `To continue with the last one:  stellwerk volume restore ${titleOf(volume)} --at now`,
    );
    return exits.partly;
  }
  // The hosts read their folders again.
  if (await sendAction(cluster, app, { action: 'survey' }).catch(ignoreUnknownApp)) {
    await sendAction(cluster, app, { action: 'reinstate-volume', volume: name, host });
    await untilReady(session, app, name, deadline);
  }
  print({ app, volume: name, host }, `${titleOf(volume)} is back on ${host}. A release that names it gets its data.`);
  return exits.fine;
}

export async function discard(session: Session, word: string, id: string, { yes }: ReplaceOptions): Promise<number> {
  const { volume } = await oneVolume(session, word);
  const { app, name } = volume;
  const snapshot = volume.snapshots.find((each) => each.id === id);
  if (snapshot === undefined)
    throw new Error(`${titleOf(volume)} has no snapshot ${id}; see: stellwerk volume snapshots ${titleOf(volume)}`);
  if (volume.state === 'lost') throw new Error(`${titleOf(volume)} is lost, so its snapshots may be all that is left`);
  if (!yes && canAsk())
    await confirm(
      `Delete the snapshot of ${timeText(snapshot.atMs)} (${reasonText(snapshot)})? This cannot be undone.`,
    );
  const errors = await onHosts(snapshot.hosts, (host) =>
    operate(session.cluster, [app, name, 'discard'], { host, snapshot: id }),
  );
  if (errors.length === snapshot.hosts.length) throw new Error(errors.join('\n'));
  failIfAny(errors);
  session.print({ app, volume: name, snapshot: id, removed: true }, `The snapshot ${id} is deleted.`);
  return exits.fine;
}
