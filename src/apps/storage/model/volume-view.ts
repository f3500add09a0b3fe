// What people are told about volumes: those that wait for the operator, and folders that no process uses.

import { type Advice, advice, adviceText, stellwerk } from '../../../base/advice.ts';
import type { HostNotes } from '../../host/notes.ts';
import type { IdleVolumeView } from '../../model/api.ts';
import { appOfSandbox, sandboxOf } from '../../model/names.ts';
import { type AppState, type AppsState, identityOf, specOf, volumesOf } from '../../model/state.ts';
import { isUnmounted } from './damage-view.ts';
import type { CopyState, VolumeState } from './state.ts';

export interface LostVolume {
  readonly process: string;
  readonly volume: string;
  readonly text: string;
}

/** For each process, the first of its volumes that it waits for. */
export function lostVolumes(app: AppState): readonly LostVolume[] {
  return Object.entries(app.processes).flatMap(([process, { release }]) => {
    const found = volumesOf(app, { process, release }).flatMap((volume) => {
      const text = lossText(app, `${app.name}/${process}`, volume);
      return text === null ? [] : [{ process, volume, text: adviceText(text) }];
    });
    return found.slice(0, 1);
  });
}

function lossText(app: AppState, subject: string, volume: string): Advice | null {
  const [host, identity] = [app.volumes[volume] ?? '', identityOf(app, volume)];
  const isAway = Object.values(app.instances).some(
    (each) => each.lost && each.host === host && volumesOf(app, each).includes(volume),
  );
  const damaged = Object.keys(identity?.damaged_copies ?? {});
  const hasCopy = soundCopies(identity).some(([, state]) => state !== 'new');
  const fromDamaged =
    hasCopy || damaged.length === 0
      ? ''
      : advice`. Its copy on ${damaged.join(' and ')} is damaged. To continue with the readable files of it: ${stellwerk('move', subject, '--use-copy')}`;
  const fromCopy = advice`continue from its copy: ${stellwerk('move', subject)}`;
  if (isAway || identity?.away) {
    const restore = stellwerk('backups', 'restore', `${app.name}/${volume}`, '--host', 'HOST');
    const fromBackup = advice`continue from a backup: ${restore}. Or restore its folder on another host and run: ${stellwerk('move', subject, 'HOST')}`;
    const target = failoverTarget(app, volume);
    const next =
      target === null
        ? advice`If that host does not return, ${hasCopy ? fromCopy : fromBackup}${fromDamaged}`
        : `It fails over automatically as soon as ${target} can continue from its copy.`;
    return advice`${subject} waits for ${host}, which is lost and has its volume "${volume}". ${next}`;
  }
  if (identity?.lost === 'missing' && isUnmounted(identity.obstacle)) {
    const otherwise = hasCopy ? advice`. If the pool is beyond repair, ${fromCopy}` : fromDamaged;
    return advice`${subject}: the volume "${volume}" is in the pool of ${host}, which is not mounted. Run ${stellwerk('pool', 'mount')} there; if that fails, see docs/damage.md for the repair${otherwise}`;
  }
  if (identity?.lost === 'missing' && !hasCopy && damaged.length > 0)
    return advice`${subject}: the volume "${volume}" is missing on ${host}. Mount its disk or restore it${fromDamaged}`;
  if (identity?.lost === 'missing' && hasCopy)
    return advice`${subject}: the volume "${volume}" is missing on ${host}. Mount its disk, or ${fromCopy}`;
  return identity?.lost
    ? advice`${subject}: the volume "${volume}" ${reasonOf(identity.lost, identity, subject)}`
    : null;
}

/** `copies` does not change while a volume is lost, but the hosts still report damage. */
function soundCopies({
  copies = {},
  damaged_copies = {},
}: Partial<VolumeState> = {}): readonly (readonly [string, CopyState])[] {
  return Object.entries(copies).filter(([host]) => !Object.hasOwn(damaged_copies, host));
}

/** The hosts with a copy that failover.lua accepts. Null: the volume waits for the operator. */
function failoverTarget(app: AppState, volume: string): string | null {
  const identity = identityOf(app, volume);
  const holders = Object.values(app.instances).filter((each) => volumesOf(app, each).includes(volume));
  const releases = [app.release, ...holders.map(({ release }) => release)];
  const isAutomatic = releases.every((release) => specOf(app, release)?.storage?.[volume]?.failover === 'auto');
  const current = soundCopies(identity).flatMap(([host, state]) => (state === 'current' ? host : []));
  return isAutomatic && identity?.moving === undefined && current.length > 0 ? current.sort().join(' or ') : null;
}

function reasonOf(
  loss: NonNullable<VolumeState['lost']>,
  { host, rival = 'HOST' }: VolumeState,
  subject: string,
): Advice {
  const move = (...options: readonly string[]) => stellwerk('move', subject, host, ...options);
  const choice = advice`Mount its disk or restore it. To continue with these files: ${move('--use-copy')}`;
  switch (loss) {
    case 'missing':
      return advice`is missing on ${host}. Mount its disk or restore it. To start without its data: ${move('--empty')}`;
    case 'copy':
      return advice`has been replaced by a copy on ${host}. If that copy is complete, run: ${move()}`;
    case 'outdated':
      return advice`has been replaced by an outdated copy on ${host}. ${choice}`;
    case 'other':
      return advice`has been replaced on ${host} by another volume of that name. ${choice}`;
    case 'newer':
      return advice`is older on ${host} than on ${rival}. To continue there: ${stellwerk('move', subject, rival)}`;
    default:
      return loss satisfies never;
  }
}

/** Includes those of removed and unknown apps. `notes` is by host. */
export function idleVolumes(state: AppsState, notes: ReadonlyMap<string, HostNotes>): readonly IdleVolumeView[] {
  const found = new Map<string, IdleVolumeView>();
  const add = (appName: string, name: string, host: string): void => {
    const app = state.apps[appName];
    if (app?.volumes[name] === host && isUsed(app, name)) return;
    const kind = kindOf(app, name, host);
    const bytes = notes.get(host)?.volumes[sandboxOf(appName)]?.[name] ?? null;
    found.set(`${appName} ${name} ${host}`, { app: appName, name, host, kind, bytes });
  };
  // The state also knows the volumes of hosts that cannot be asked.
  for (const app of Object.values(state.apps)) {
    for (const [name, host] of Object.entries(app.volumes)) if (!notes.get(host)?.copies) add(app.name, name, host);
  }
  for (const [host, { copies = {} }] of notes) {
    for (const [sandbox, byName] of Object.entries(copies)) {
      const app = appOfSandbox(sandbox);
      for (const [name, { state: folder }] of Object.entries(byName)) {
        if (app !== null && folder !== 'missing' && folder !== 'empty') add(app, name, host);
      }
    }
  }
  return [...found].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, view]) => view);
}

function kindOf(app: AppState | undefined, name: string, host: string): IdleVolumeView['kind'] {
  const home = app?.volumes[name];
  // `@` and `.` mark folders that were set aside by a move or a restore.
  if (app === undefined || home === undefined) return /[@.]/.test(name) ? 'old-copy' : 'unused';
  if (home === host) return 'unused';
  const identity = identityOf(app, name);
  return identity?.lost || identity?.away ? 'copy-of-lost' : 'old-copy';
}

/** An old release stays in `specs` while any of its processes runs, so its volumes alone prove nothing. */
function isUsed(app: AppState, volume: string): boolean {
  const [update] = app.updates;
  const releases = [app.release, update?.outcome === 'running' ? update.release : undefined];
  const programs = releases.flatMap((release) => {
    const { processes = {}, jobs = {} } = specOf(app, release) ?? {};
    return [...Object.values(processes), ...Object.values(jobs)];
  });
  const held = Object.values(app.instances).flatMap((instance) => volumesOf(app, instance));
  return held.includes(volume) || programs.some(({ volumes }) => volumes?.includes(volume));
}
