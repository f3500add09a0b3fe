// What people are told about the volumes of all hosts: the state of the scheduler, joined with the lists of the keepers.

import { mayRun } from '../../model/presence.ts';
import type { AppState, AppsState } from '../../model/state.ts';
import { type Filling, heldSpecOf, identityOf, specOf, storageOf } from '../../model/state.ts';
import type { VolumeOrder } from '../../model/volume-orders.ts';
import type { VolumeState } from '../../model/volume-state.ts';
import type { KeeperList, Snapshot, SnapshotMark, SnapshotReason, SnapshotSet } from './keeper-api.ts';
import { type LogView, logView } from './log-view.ts';

/** GET /v1/volumes[?app=APP]. The figures are about 2 s old, unless the query has `fresh`. */
export interface VolumesView {
  readonly volumes: readonly VolumeView[];
  /** The commands and hosts of the preceding release use this key. */
  readonly landmarks: readonly RollbackPoint[];
  /** `APP/VOLUME` that renamed volumes had. */
  readonly formerNames: readonly string[];
  /** Why the snapshots of a host are not listed, by its name. */
  readonly silent: Readonly<Record<string, string>>;
  /** With `app`: its open orders at this revision. */
  readonly ordered?: { readonly revision: number; readonly orders: readonly VolumeOrder[] };
}

export interface VolumeView {
  readonly app: string;
  readonly name: string;
  /**
   * - `changing`: it is being created, or gets another folder.
   * - `unlisted`: a folder that the scheduler does not know.
   * - `snapshots`: there is no folder.
   */
  readonly state: 'ready' | 'changing' | 'lost' | 'unlisted' | 'removed' | 'snapshots';
  /** The snapshots are the copy for this other site, which runs the app. */
  readonly standbyFor?: string;
  /** It counts as `lost`, but its host still runs. */
  readonly isAgentDown?: true;
  /** Null: there is no folder. */
  readonly host: string | null;
  /** The hosts with a folder or a snapshot of it. */
  readonly hosts: readonly string[];
  readonly generation: number | null;
  readonly bytes: number | null;
  readonly limitBytes: number | null;
  readonly filled?: Filling;
  /** Why it gets no snapshots, as a clause with the fix. */
  readonly obstacle: string | null;
  /** The last failure of its keeper. */
  readonly problem: string | null;
  /** Oldest first. */
  readonly snapshots: readonly SnapshotView[];
  /** Absent: the hosts keep no log of it. */
  readonly log?: LogView;
}

export interface SnapshotView {
  readonly id: string;
  readonly atMs: number;
  readonly reason: SnapshotReason;
  readonly marks: readonly SnapshotMark[];
  /** Drained ones come last. */
  readonly hosts: readonly string[];
  /** Those of `hosts` on which it has a damaged file. Absent: none. */
  readonly damagedOn?: readonly string[];
  /** Those of `hosts` that report it as writes which the volume lacks. Absent: none. */
  readonly divergedOn?: readonly string[];
  /**
   * The volume had these files at `atMs`. That is not so for an import, diverged data, the old files of a host
   * that was reset, or another volume of its name.
   */
  readonly isHistory: boolean;
  /** Only of an import that the log of a database has extended: the time of its data. */
  readonly lastCommitMs?: number;
  /** An upgrade was still filling the volume. */
  readonly isPartial?: true;
  readonly set?: SnapshotSet;
  /** Set if all its hosts have marked it as removed. */
  readonly removedAtMs: number | null;
}

/** The snapshots to which `rollback --with-data` returns. */
export interface RollbackPoint {
  readonly app: string;
  readonly release: number;
  readonly atMs: number;
  readonly volumes: readonly string[];
  /** A later release has `prepare`. */
  readonly isMigrated: boolean;
  /** A rollback without a number returns to it. */
  readonly isDefault: boolean;
  /** Why the volumes cannot return to it now, as a sentence. */
  readonly obstacle?: string;
}

/** `answers` has the list of each host, or the reason why there is none. */
export function volumesView(
  state: AppsState | null,
  answers: ReadonlyMap<string, KeeperList | string>,
  only: string | null,
): VolumesView {
  const lists = new Map<string, KeeperList>();
  const silent: Record<string, string> = {};
  for (const [host, answer] of answers) {
    if (typeof answer === 'string') silent[host] = mayRun(state?.hosts[host]) ? 'its agent is down' : answer;
    else lists.set(host, answer);
  }
  const apps = Object.values(state?.apps ?? {}).filter(({ name }) => name === (only ?? name));
  const known = apps.flatMap((app) => Object.keys(app.volumes).map((name) => `${app.name}/${name}`));
  const kept = [...lists.values()].flatMap(({ volumes }) =>
    Object.entries(volumes).flatMap(([volume, { live, snapshots }]) => (live || snapshots.length > 0 ? volume : [])),
  );
  const names = [...new Set([...known, ...kept])].filter((volume) => only === null || volume.startsWith(`${only}/`));
  const volumes = names.sort().map((volume): VolumeView => {
    const view = volumeView(volume, apps, lists, silent);
    return mayRun(state?.hosts[view.host ?? '']) ? { ...view, isAgentDown: true } : view;
  });
  return {
    volumes,
    landmarks: apps.flatMap((app) =>
      rollbackPointsOf(
        app,
        volumes.filter((each) => each.app === app.name && lists.has(each.host ?? '')),
      ),
    ),
    formerNames: apps.flatMap(({ name, renamed = {} }) => Object.keys(renamed).map((old) => `${name}/${old}`)),
    silent,
    ...(only !== null && { ordered: { revision: apps[0]?.revision ?? 0, orders: apps[0]?.orders ?? [] } }),
  };
}

function volumeView(
  volume: string,
  apps: readonly AppState[],
  lists: ReadonlyMap<string, KeeperList>,
  silent: VolumesView['silent'],
): VolumeView {
  const [appName = '', name = ''] = volume.split('/');
  const app = apps.find((each) => each.name === appName);
  const home = app && Object.hasOwn(app.volumes, name) ? app.volumes[name] : undefined;
  const identity = app && home !== undefined ? identityOf(app, name) : undefined;
  const places = [...lists].flatMap(([host, { volumes }]) => {
    const kept = volumes[volume];
    return kept && (kept.live || kept.snapshots.length > 0) ? [{ host, ...kept }] : [];
  });
  const [newest] = places
    .filter(({ live }) => live !== null)
    .sort((a, b) => (b.live?.identity?.generation ?? 0) - (a.live?.identity?.generation ?? 0));
  const host = home ?? newest?.host ?? null;
  const kept = lists.get(host ?? '')?.volumes[volume];
  const filled = app?.filled && Object.hasOwn(app.filled, name) ? app.filled[name] : undefined;
  const id = identity?.id ?? newest?.live?.identity?.id ?? null;
  const snapshots = mergedSnapshots(places, id, identity).map(
    (each): SnapshotView =>
      each.isHistory && filled && each.atMs < filled.at ? { ...each, isHistory: false, isPartial: true } : each,
  );

  const { processes = {} } = (app && (specOf(app, app.release) ?? heldSpecOf(app))) ?? {};
  const [database = null] = Object.entries(processes).find(([, it]) => it.database && it.volumes.includes(name)) ?? [];
  const isMarked = app !== undefined && storageOf(app, name)?.log === true;
  const log = logView(places, { database, isMarked, holder: host, id, filledAtMs: filled?.at ?? 0 });

  const { standby } = app ?? {};
  const isStandby = host === null && standby?.role === 'standby' && Object.hasOwn(standby.volumes, name);

  function stateOf(): VolumeView['state'] {
    if (identity?.lost || identity?.away) return 'lost';
    if (home !== undefined) return identity?.claim && identity.claim !== 'adopt' ? 'changing' : 'ready';
    if (host !== null) return 'unlisted';
    return !isStandby && snapshots.some(({ removedAtMs }) => removedAtMs !== null) ? 'removed' : 'snapshots';
  }

  return {
    app: appName,
    name,
    state: stateOf(),
    ...(isStandby && { standbyFor: standby.site }),
    host,
    hosts: places.map((place) => place.host),
    generation: identity?.generation ?? null,
    bytes: kept?.live?.bytes ?? null,
    limitBytes: kept?.limitBytes ?? null,
    ...(filled && { filled }),
    obstacle: kept?.live?.obstacle ?? silent[host ?? ''] ?? null,
    problem: kept?.problem ?? null,
    snapshots,
    ...(log && { log }),
  };
}

/** After a reset, a host takes a snapshot of its old files. That has a late time, but lacks a start or end that had happened by then. */
function outdatedAmong(all: readonly Snapshot[], identity: VolumeState | undefined): (snapshot: Snapshot) => boolean {
  const known = new Map(all.map(({ volume, usedAtMs: used }) => [used, { ...volume, used }]));
  const uses = [...known.values(), ...(identity ? [identity] : [])];
  return ({ volume, usedAtMs = Infinity, atMs }) =>
    uses.some(
      ({ id, generation, used = 0 }) =>
        id === volume?.id && generation === volume?.generation && usedAtMs < used && used < atMs,
    );
}

/** `id` is that of the present volume, if there is one. */
function mergedSnapshots(
  places: readonly { readonly host: string; readonly snapshots: readonly Snapshot[] }[],
  id: string | null,
  identity: VolumeState | undefined,
): readonly SnapshotView[] {
  const isOutdated = outdatedAmong(
    places.flatMap(({ snapshots }) => snapshots),
    identity,
  );
  const byId = new Map<string, (Snapshot & { readonly host: string })[]>();
  for (const { host, snapshots } of places) {
    for (const snapshot of snapshots) byId.set(snapshot.id, [...(byId.get(snapshot.id) ?? []), { ...snapshot, host }]);
  }
  const views = [...byId.values()].flatMap((all): readonly SnapshotView[] => {
    const present = all.filter(({ removedAtMs }) => removedAtMs === undefined);
    const shown = present.length > 0 ? present : all;
    const [first] = shown;
    if (first === undefined) return [];
    const { atMs, reason, volume, removedAtMs = null } = first;
    const marks = shown.flatMap((each) => each.marks).sort((a, b) => a.atMs - b.atMs);
    const divergedOn = shown.flatMap((each) =>
      each.marks.some(({ fork }) => fork && fork.snapshot !== first.id) ? each.host : [],
    );
    const isDiverged = reason === 'diverged' || divergedOn.length > 0;
    const isHistory = volume !== null && volume.id === (id ?? volume.id) && !isDiverged && !isOutdated(first);
    const sets = shown.flatMap((each) => each.set ?? []);
    const [set] = sets.sort((a, b) => b.others.length - a.others.length);
    const hosts = shown.map(({ host }) => host);
    const damagedOn = shown.flatMap(({ host, damaged }) => (damaged ? host : []));
    const notes = { ...(damagedOn.length > 0 && { damagedOn }), ...(divergedOn.length > 0 && { divergedOn }) };
    const lastCommitMs = reason === 'import' ? first.log?.lastCommitMs : undefined;
    return [
      {
        id: first.id,
        atMs,
        ...(lastCommitMs && { lastCommitMs }),
        reason,
        marks,
        hosts,
        ...notes,
        isHistory,
        ...(set && { set }),
        removedAtMs,
      },
    ];
  });
  return views.sort((a, b) => a.atMs - b.atMs);
}

/** `volumes` are those of the app whose host has answered. */
function rollbackPointsOf(app: AppState, volumes: readonly VolumeView[]): readonly RollbackPoint[] {
  const [update] = app.updates;
  const serving = app.releases.find(({ number }) => number === app.release);
  // A deployment that fails may have changed the data of the release that still serves.
  const isHarmed = update?.outcome !== 'done' && serving?.left !== undefined && serving.left.to === update?.release;
  return app.releases.flatMap(({ number, left }) =>
    left === undefined || Object.keys(left.snapshots).length === 0
      ? []
      : {
          app: app.name,
          release: number,
          atMs: left.at,
          volumes: Object.keys(left.snapshots),
          isMigrated: app.releases.some((other) => other.prepare && other.number > number),
          isDefault: number === (isHarmed ? app.release : app.previous),
          ...obstacleOf(left.snapshots, volumes),
        },
  );
}

function obstacleOf(
  ids: Readonly<Record<string, string>>,
  volumes: readonly VolumeView[],
): Pick<RollbackPoint, 'obstacle'> {
  for (const { name, host, state, snapshots } of volumes) {
    if (state !== 'ready' || !Object.hasOwn(ids, name)) continue;
    const hosts = snapshots.find(({ id }) => id === ids[name])?.hosts ?? [];
    if (hosts.length === 0) return { obstacle: `No host reports the snapshot of the volume "${name}".` };
    if (!hosts.includes(host ?? ''))
      return { obstacle: `The volume "${name}" is on ${host}, but its snapshot is on ${hosts.join(' and ')}.` };
  }
  return {};
}
