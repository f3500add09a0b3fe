// Ranks the ways to continue a lost volume by the data that they lose. `status`, `forget` and `move` all show this list.
import { type AdvisedCommand, stellwerk } from '../../../base/advice.ts';
import { ownEntry } from '../../../base/own-entry.ts';
import type { BackupsView } from '../../../features/backups/model/api.ts';
import type { IdleVolumeView, StorageView } from '../../model/api.ts';
import { type AppState, type AppsState, identityOf, isExcludedFromBackups, specOf } from '../../model/state.ts';
import type { CopyState, VolumeState } from '../../model/volume-state.ts';
import type { VolumesView, VolumeView } from './view.ts';

/** What is known besides the state of the app. An absent field means unknown. */
export interface Evidence {
  readonly hosts?: AppsState['hosts'] | undefined;
  /** The hosts whose agents run, but refuse the cluster key of this one. */
  readonly otherKeys?: readonly string[] | undefined;
  /** Of this app. */
  readonly storage?: readonly Pick<StorageView, 'name' | 'copies'>[] | undefined;
  readonly idle?: readonly IdleVolumeView[] | undefined;
  readonly volumes?: readonly Pick<VolumeView, 'app' | 'name' | 'snapshots'>[] | undefined;
  readonly backups?: Pick<BackupsView, 'repository' | 'tasks'> | undefined;
}

export interface Way {
  /** In the order of their rank. The first five lose nothing. */
  readonly kind:
    | 'host'
    | 'pool'
    | 'disk'
    | 'check'
    | 'rival'
    | 'copy'
    | 'absent-copy'
    | 'older-copy'
    | 'outdated-copy'
    | 'folder'
    | 'damaged-copy'
    | 'snapshot'
    | 'backup'
    | 'backup-file'
    | 'empty';
  /** Where the data is, or where the volume continues. */
  readonly host: string;
  /** It has the writes up to this time. Null: unknown, or it has all or none. */
  readonly upToMs: number | null;
  /** Null: the process starts by itself. */
  readonly command: AdvisedCommand | null;
  /** It must run before `command`. */
  readonly first?: AdvisedCommand;
  /** The volumes that must move with it, and start empty because they have no such data. */
  readonly emptied?: readonly string[];
  /** Why `host` cannot take the programs now. */
  readonly obstacle?: string;
  /** That folder is known to lack writes of a copy. */
  readonly isBehind?: true;
  /** No copy has confirmed that folder since the boot of its host. */
  readonly isUnchecked?: true;
  /** That lost host cannot write any more. */
  readonly isFenced?: true;
  /** Its command also continues the other lost volumes of this app. */
  readonly wholeApp?: string;
  /** That data may not exist. */
  readonly isUncertain?: true;
}

export interface Loss {
  readonly app: AppState;
  readonly volume: string;
  /** `APP/PROCESS` or `APP/VOLUME`, for `move`. */
  readonly subject: string;
  /** The host is lost or removed. It may still run the program. */
  readonly isAway: boolean;
}

interface Situation extends Loss, Evidence {
  readonly home: string;
  readonly identity: Partial<VolumeState>;
  /** The host for data that no host has yet. */
  readonly target: string;
  /** The volumes that must continue on the same host, including this one. */
  readonly group: readonly string[];
}

/** Best first. */
export function waysOut(loss: Loss, evidence: Evidence): readonly Way[] {
  const situation = situationOf(loss, evidence);
  if (!loss.isAway && situation.identity.unchecked && situation.identity.lost === 'outdated')
    return whileUnchecked(situation);
  const copies = soundCopies(situation).map((way) => withUncopied(way, situation));
  const lossy = [
    ...copies.filter(({ kind }) => kind !== 'copy'),
    ...absentCopies(situation, 'behind'),
    ...folders(situation),
    ...damagedCopies(situation).map((way) => withUncopied(way, situation)),
    ...snapshots(situation, copies),
    ...backups(situation),
  ];
  // The time of a current copy is that of the last write, so the later backup of an idle volume has no more data.
  const current = copies.filter(({ kind }) => kind === 'copy');
  return [
    original(situation),
    ...current,
    ...absentCopies(situation, 'current'),
    ...newestFirst(lossy),
    ...empty(situation),
  ].map((way) => withObstacle(way, situation));
}

/** The folder is usually current, so no older data is offered. */
function whileUnchecked({ identity, home, subject }: Situation): readonly Way[] {
  const hosts = Object.entries(identity.copies ?? {}).flatMap(([host, state]) => (state === 'new' ? [] : host));
  const command = stellwerk('volumes', 'move', subject, home, '--use-copy');
  return [
    { kind: 'check', host: hosts.sort().join(' or '), upToMs: null, command: null },
    { kind: 'folder', host: home, upToMs: null, command, isUnchecked: true },
  ];
}

/** Of each group of lost volumes, the one that stands for it. */
export function lostLeads(app: AppState): readonly string[] {
  const isLost = (name: string): boolean => Boolean(identityOf(app, name)?.lost || identityOf(app, name)?.away);
  return Object.keys(app.volumes)
    .filter((name) => leadVolume(app, groupOf(app, name).filter(isLost)) === name)
    .sort();
}

/** Replaces the command for the best copy, if the app has several groups of lost volumes with a current copy. */
export function withWholeApp(ways: readonly Way[], app: AppState, evidence: Evidence): readonly Way[] {
  const isReady = ({ kind, emptied, obstacle }: Way): boolean => kind === 'copy' && !emptied && !obstacle;
  const ready = lostLeads(app).filter((volume) =>
    waysOut({ app, volume, subject: app.name, isAway: identityOf(app, volume)?.away === true }, evidence).some(isReady),
  );
  const best = ready.length > 1 && ways.find(isReady);
  const command = stellwerk('volumes', 'move', app.name);
  return ways.map((way) => (way === best ? { ...way, command, wholeApp: app.name } : way));
}

/** Such a way keeps its rank, because room can be made and lost data cannot be brought back. */
function withObstacle(way: Way, { identity }: Situation): Way {
  const { kind, host, isUncertain } = way;
  const isPlaced = !['host', 'pool', 'disk'].includes(kind) && !(kind === 'snapshot' && isUncertain);
  const [, obstacle] = Object.entries(identity.fallback?.obstacles ?? {}).find(([name]) => name === host) ?? [];
  return isPlaced && obstacle !== undefined ? { ...way, obstacle } : way;
}

/** Sound data of a known time comes first, so that neither an old copy nor a guess precedes today's backup. */
function newestFirst(ways: readonly Way[]): readonly Way[] {
  const isDated = ({ kind, upToMs }: Way): boolean => upToMs !== null && kind !== 'damaged-copy';
  return [...ways.filter(isDated).sort(byTime), ...ways.filter((way) => !isDated(way))];
}

function byTime(a: Way, b: Way): number {
  return (b.upToMs ?? 0) - (a.upToMs ?? 0);
}

function isAlive({ hosts }: Evidence, host: string): boolean {
  return hosts === undefined || (Object.hasOwn(hosts, host) && hosts[host]?.lost === undefined);
}

function situationOf(loss: Loss, evidence: Evidence): Situation {
  const { app, volume, isAway } = loss;
  const [home, identity] = [app.volumes[volume] ?? '', identityOf(app, volume)];
  const mustLeave = isAway || identity?.unmounted;
  const others = Object.keys(evidence.hosts ?? {}).filter((host) => host !== home && isAlive(evidence, host));
  const chosen = others.find((host) => host === identity?.fallback?.host);
  const other = chosen ?? others.sort().find((host) => evidence.hosts?.[host]?.pool) ?? others[0] ?? 'HOST';
  const group = mustLeave ? groupOf(app, volume) : [volume];
  return { ...loss, ...evidence, home, identity: identity ?? {}, target: mustLeave ? other : home, group };
}

/** The volume, and all that programs connect to it. They change their host only together. */
export function groupOf(app: AppState, volume: string): readonly string[] {
  const { processes = {}, jobs = {} } = specOf(app, app.release) ?? {};
  const lists = [...Object.values(processes), ...Object.values(jobs)].map(({ volumes = [] }) => volumes);
  const group = new Set([volume]);
  for (const name of group) for (const other of lists.filter((list) => list.includes(name)).flat()) group.add(other);
  return [...group].filter((name) => Object.hasOwn(app.volumes, name)).sort();
}

/** The listed volumes, or undefined if a living host with a pool has not said which snapshots it has. */
export function completeVolumes(
  view: Pick<VolumesView, 'volumes' | 'silent'> | undefined,
  hosts: AppsState['hosts'],
): VolumesView['volumes'] | undefined {
  const isMissed = (host: string): boolean => hosts[host]?.pool === true && isAlive({ hosts }, host);
  return view && !Object.keys(view.silent).some(isMissed) ? view.volumes : undefined;
}

/** Of volumes that belong together, the one with the most ways out. Its commands also concern the others. */
export function leadVolume(app: AppState, names: readonly string[]): string | undefined {
  const hasCopy = (name: string): boolean => Object.keys(identityOf(app, name)?.copies ?? {}).length > 0;
  return names.find(hasCopy) ?? names.find((name) => !isExcludedFromBackups(app, name)) ?? names[0];
}

function titlesOf({ app }: Situation, names: readonly string[]): readonly string[] {
  return names.map((name) => `${app.name}/${name}`);
}

/** `--empty` alone would give up the copies too. */
function withUncopied(way: Way, { app, group, volume, subject }: Situation): Way {
  const emptied = group.filter((name) => name !== volume && identityOf(app, name)?.copies?.[way.host] === undefined);
  const command = stellwerk('volumes', 'move', subject, way.host, '--use-copy', '--empty');
  return emptied.length === 0 ? way : { ...way, emptied, command };
}

function original({ isAway, home: host, hosts, identity, subject }: Situation): Way {
  const isRemoved = hosts !== undefined && !Object.hasOwn(hosts, host);
  const { lost, rival = 'HOST' } = identity;
  if (isAway)
    return {
      kind: 'host',
      host,
      upToMs: null,
      command: isRemoved ? stellwerk('hosts', 'remove', '--undo', host) : null,
      ...(identity.fallback?.fenced && { isFenced: true }),
    };
  if (lost === 'newer')
    return { kind: 'rival', host: rival, upToMs: null, command: stellwerk('volumes', 'move', subject, rival) };
  if (identity.unmounted) return { kind: 'pool', host, upToMs: null, command: stellwerk('pool', 'mount') };
  return { kind: 'disk', host, upToMs: null, command: null };
}

function snapshotsOf({ volumes, app, volume }: Situation): VolumeView['snapshots'] | undefined {
  const listed = volumes?.find((each) => each.app === app.name && each.name === volume);
  return listed?.snapshots.filter(({ isHistory, removedAtMs }) => isHistory && removedAtMs === null);
}

/** The copy of an idle volume is current, although another volume of its group lacks the last writes. */
function copiedUpTo({ storage = [], group, volume }: Situation, host: string): number | undefined {
  const timeOf = (name: string): number | undefined =>
    storage.find((each) => each.name === name)?.copies.find((copy) => copy.host === host)?.upTo ?? undefined;
  const own = timeOf(volume);
  return own === undefined ? own : Math.min(own, ...group.flatMap((name) => timeOf(name) ?? []));
}

/** `copies` does not change while a volume is lost, but the hosts still report damage. */
function soundCopies(situation: Situation): readonly Way[] {
  const { identity, subject } = situation;
  const sound = Object.entries(identity.copies ?? {}).filter(
    ([host]) => isAlive(situation, host) && !Object.hasOwn(identity.damaged_copies ?? {}, host),
  );
  const ways = sound.flatMap(([host, state]): readonly Way[] => {
    const there = snapshotsOf(situation)?.filter(({ hosts }) => hosts.includes(host));
    const upToMs = copiedUpTo(situation, host) ?? there?.at(-1)?.atMs ?? null;
    if (state !== 'new') {
      const command = stellwerk('volumes', 'move', subject, ...(sound.length > 1 ? [host] : []));
      return [{ kind: state === 'current' ? 'copy' : 'older-copy', host, upToMs, command }];
    }
    const command = stellwerk('volumes', 'move', subject, host, '--use-copy');
    return there?.length === 0 ? [] : [{ kind: 'outdated-copy', host, upToMs, command, isUncertain: true }];
  });
  return ways.toSorted(
    (a, b) => Number(a.kind === 'outdated-copy') - Number(b.kind === 'outdated-copy') || byTime(a, b),
  );
}

/** Such a host may never return, so the other ways are offered too. */
function absentCopies(situation: Situation, wanted: CopyState): readonly Way[] {
  return Object.entries(situation.identity.copies ?? {}).flatMap(([host, state]): readonly Way[] =>
    state === wanted && ownEntry(situation.hosts, host)?.lost !== undefined
      ? [{ kind: 'absent-copy', host, upToMs: copiedUpTo(situation, host) ?? null, command: null, isUncertain: true }]
      : [],
  );
}

function folders(situation: Situation): readonly Way[] {
  const { app, volume, subject, home, isAway, identity, idle = [] } = situation;
  const { lost, rival } = identity;
  const elsewhere = idle
    .filter((each) => each.app === app.name && each.name === volume)
    .map(({ host }) => host)
    .filter((host) => host !== home && host !== rival && isAlive(situation, host));
  const isReplaced = !isAway && (lost === 'copy' || lost === 'outdated' || lost === 'other');
  return [...(isReplaced ? [home] : []), ...elsewhere].map((host) => {
    const options = host === home && lost === 'copy' ? [] : ['--use-copy'];
    const command = stellwerk('volumes', 'move', subject, host, ...options);
    return { kind: 'folder', host, upToMs: null, command, ...(host === home && identity.ahead && { isBehind: true }) };
  });
}

function damagedCopies(situation: Situation): readonly Way[] {
  return Object.entries(situation.identity.damaged_copies ?? {})
    .filter(([host]) => isAlive(situation, host))
    .map(([host, upToMs]): Way => {
      return {
        kind: 'damaged-copy',
        host,
        upToMs,
        command: stellwerk('volumes', 'move', situation.subject, host, '--use-copy'),
      };
    })
    .sort(byTime);
}

/** The newest sound snapshot that is not part of one of `copies`. */
function snapshots(situation: Situation, copies: readonly Way[]): readonly Way[] {
  const restore = (at: string): AdvisedCommand =>
    stellwerk('volumes', 'restore', ...titlesOf(situation, situation.group), '--at', at);
  const known = snapshotsOf(situation);
  if (known === undefined)
    return [{ kind: 'snapshot', host: situation.target, upToMs: null, command: restore('now'), isUncertain: true }];
  const isUsable = (host: string): boolean =>
    isAlive(situation, host) &&
    // The snapshots that a host takes after its reset have old files, but late times.
    !((situation.isAway || situation.identity.ahead) && host === situation.home) &&
    !copies.some((copy) => copy.host === host && !copy.isUncertain);
  const ways = known.flatMap(({ id, atMs, hosts, damagedOn = [] }): readonly Way[] => {
    const host = hosts.find((each) => isUsable(each) && !damagedOn.includes(each));
    return host === undefined ? [] : [{ kind: 'snapshot', host, upToMs: atMs, command: restore(id) }];
  });
  return ways.slice(-1);
}

function backups(situation: Situation): readonly Way[] {
  const move = stellwerk('volumes', 'move', situation.subject, 'HOST');
  const inFile: Way = { kind: 'backup-file', host: 'HOST', upToMs: null, command: move, isUncertain: true };
  return [
    ...(situation.backups?.repository === null ? [] : inRepository(situation)),
    ...(situation.isAway ? [inFile] : []),
  ];
}

function inRepository(situation: Situation): readonly Way[] {
  const { app, backups: view, group, identity, target: host, home, subject } = situation;
  const excluded = group.filter((name) => isExcludedFromBackups(app, name));
  const emptied = excluded.length < group.length ? excluded : [];
  const together = titlesOf(
    situation,
    group.filter((name) => !emptied.includes(name)),
  );
  const restore = (...more: readonly string[]): AdvisedCommand =>
    stellwerk('backups', 'restore', ...together, ...(host === home ? [] : ['--host', host]), ...more);
  const times = together.map((volume) => view?.tasks[volume]?.last?.atMs ?? 0);
  const upToMs = Math.min(...times) || null;
  // A volume without a task may have backups from the time when a release used it.
  if (emptied.length === 0)
    return [{ kind: 'backup', host, upToMs, command: restore(), ...(upToMs === null && { isUncertain: true }) }];
  // A restore cannot take a volume to another host without the others, so all of them start empty first. That is too
  // much for a guess, or for a pool that may only need a repair.
  if (upToMs === null || identity.unmounted)
    return [{ kind: 'backup', host, upToMs: null, command: stellwerk('backups', 'list', app.name), isUncertain: true }];
  // The empty volumes may get a backup before the restore.
  const command = restore('--at', new Date(Math.max(...times)).toISOString().replace(/\.\d+/, ''));
  return [
    { kind: 'backup', host, upToMs, command, emptied, first: stellwerk('volumes', 'move', subject, host, '--empty') },
  ];
}

/** The data of a pool that is not mounted is usually intact, and a replaced folder still has some. */
function empty({ isAway, identity, subject, target: host }: Situation): readonly Way[] {
  const isGone = isAway || (identity.lost === 'missing' && !identity.unmounted);
  return isGone
    ? [{ kind: 'empty', host, upToMs: null, command: stellwerk('volumes', 'move', subject, host, '--empty') }]
    : [];
}
