// What `forget` and `move` say about volumes that are lost, or are about to be.
import type { AppsView } from '../../apps/model/api.ts';
import { type AppState, type AppsState, appsStateOf, identityOf, storageOf } from '../../apps/model/state.ts';
import type { VolumesView } from '../../apps/storage/model/view.ts';
import { completeVolumes, groupOf, leadVolume, waysOut } from '../../apps/storage/model/ways-out.ts';
import { waysAdvice } from '../../apps/storage/model/ways-text.ts';
import { adviceText, stellwerk } from '../../base/advice.ts';
import { callOrNull } from '../../client/call.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { BackupsView } from '../../features/backups/model/api.ts';

export interface Holdings {
  readonly state: AppsState;
  readonly apps?: Pick<AppsView, 'apps' | 'idleVolumes'> | undefined;
  readonly volumes?: Pick<VolumesView, 'volumes' | 'silent'> | undefined;
  readonly backups?: BackupsView | undefined;
}

export interface Held {
  readonly app: AppState;
  readonly volume: string;
}

export async function knownState(cluster: Pick<Cluster, 'get'>): Promise<AppsState | null> {
  return appsStateOf((await callOrNull(cluster, 'GET /v1/schedule'))?.data);
}

/** Advice must not keep the command from working, also without a leader. */
export async function holdingsOf(cluster: Pick<Cluster, 'get'>, state: AppsState): Promise<Holdings> {
  const [apps, volumes, backups] = await Promise.all([
    callOrNull(cluster, 'GET /v1/apps'),
    callOrNull(cluster, 'GET /v1/volumes'),
    callOrNull(cluster, 'GET /v1/cluster-backups'),
  ]);
  return { state, apps: apps ?? undefined, volumes: volumes ?? undefined, backups: backups ?? undefined };
}

/** `node` is a host name or a machine id. Includes unused volumes, and those of removed apps. */
export function volumesOfHost(state: AppsState, node: string): readonly Held[] {
  return Object.values(state.apps).flatMap((app) =>
    Object.keys(app.volumes)
      .filter((volume) => app.volumes[volume] === node || identityOf(app, volume)?.host_id === node)
      .sort()
      .map((volume) => ({ app, volume })),
  );
}

/** The lost ones of these volumes, and of those that move with them. */
export function lostAmong(app: AppState | undefined, names: readonly string[]): readonly Held[] {
  if (app === undefined) return [];
  return [...new Set(names.flatMap((name) => groupOf(app, name)))]
    .filter((volume) => identityOf(app, volume)?.lost || identityOf(app, volume)?.away)
    .map((volume) => ({ app, volume }));
}

/** The lost host of one of these volumes. */
export function awayHostOf(held: readonly Held[]): string | undefined {
  return held.map(({ app, volume }) => identityOf(app, volume)).find((identity) => identity?.away)?.host;
}

/** One volume of each group. A second command for the same group would undo the first. */
function leadsOf(held: readonly Held[]): readonly (Held & { readonly members: readonly string[] })[] {
  return held.flatMap(({ app, volume }) => {
    const members = groupOf(app, volume).filter((name) =>
      held.some((each) => each.app === app && each.volume === name),
    );
    return leadVolume(app, members) === volume ? [{ app, volume, members }] : [];
  });
}

const uncheckedText =
  'No leader has checked yet whether these hosts have the memory and labels for it. A command that is refused says what is missing';

/** With `leaving`, the host counts as lost, or also as removed, before the scheduler has noticed that. */
export function waysLines(
  { state, apps, volumes, backups }: Holdings,
  held: readonly Held[],
  leaving?: 'lost' | 'removed',
): readonly string[] {
  const isAwayOf = ({ app, volume }: Held): boolean => {
    const identity = identityOf(app, volume);
    // If a new host has taken the name, the volume is missing there.
    return identity?.away === true || (leaving !== undefined && identity?.lost === undefined);
  };
  // Volumes that are missing on a living host are restored one by one.
  const singles = held.filter((each) => !isAwayOf(each)).map((each) => ({ ...each, members: [each.volume] }));
  return [...leadsOf(held.filter(isAwayOf)), ...singles].flatMap(({ app, volume, members }) => {
    const [subject, home, isAway] = [`${app.name}/${volume}`, app.volumes[volume], isAwayOf({ app, volume })];
    const isRemoved = (host: string): boolean => isAway && leaving === 'removed' && host === home;
    const hosts = Object.fromEntries(Object.entries(state.hosts).filter(([host]) => !isRemoved(host)));
    const storage = apps?.apps.find(({ name }) => name === app.name)?.storage;
    const evidence = {
      hosts,
      storage,
      idle: apps?.idleVolumes,
      volumes: completeVolumes(volumes, state.hosts),
      backups,
    };
    const failsOver = isAway && leaving === 'removed' && storageOf(app, volume)?.failover === 'auto';
    const ways = waysAdvice(waysOut({ app, volume, subject, isAway }, evidence));
    const title = `The ${members.length > 1 ? 'volumes' : 'volume'} ${members.map((name) => `${app.name}/${name}`).join(', ')}${app.removed ? ' of a removed app' : ''} on ${home}${failsOver ? ', unless there is a failover' : ''}:`;
    const unchecked = identityOf(app, volume)?.fallback === undefined ? [uncheckedText] : [];
    return [title, ...[...ways, ...unchecked].map((way) => `  ${adviceText(way)}`)];
  });
}

/** For a host that still runs. */
export function moveFirstLines(held: readonly Held[]): readonly string[] {
  if (held.length === 0) return [];
  const moves = leadsOf(held).map(
    ({ app, volume }) => `  ${adviceText(stellwerk('volumes', 'move', `${app.name}/${volume}`))}`,
  );
  return ['It has volumes. To lose no data, move them while it runs:', ...moves];
}

/** A removal ends the wait for the host, so these volumes do not wait for a command. */
export function failoverLines(held: readonly Held[]): readonly string[] {
  const logOf = ({ app, volume }: Held) => identityOf(app, volume)?.log;
  const durable = held.flatMap((each) => {
    const [log, subject] = [logOf(each), `${each.app.name}/${each.volume}`];
    if (log === undefined || log.manual) return [];
    return log.state === 'synchronous'
      ? `With the removal, ${subject} continues on ${log.host} if most hosts confirm that it has all commits. Otherwise it waits for your decision.`
      : `${subject} does not fail over, because no other host has all commits.`;
  });
  const automatic = held.filter((each) => !logOf(each) && storageOf(each.app, each.volume)?.failover === 'auto');
  if (automatic.length === 0) return durable;
  const names = automatic.map(({ app, volume }) => `${app.name}/${volume}`).join(', ');
  return [
    ...durable,
    `With the removal, ${names} (failover: auto) ${automatic.length === 1 ? 'continues' : 'continue'} within about a minute from a current copy, if there is one. Writes that the copy lacks become diverged data when the host returns.`,
  ];
}
