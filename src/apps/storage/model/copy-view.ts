// What people are told about the copies of volumes.

import { advice, adviceText, stellwerk } from '../../../base/advice.ts';
import { utcText } from '../../../base/time-text.ts';
import type { BackupsView } from '../../../features/backups/model/api.ts';
import type { CopyView, StorageView } from '../../model/api.ts';
import { mayRun } from '../../model/presence.ts';
import { type AppState, type AppsState, identityOf, storageOf } from '../../model/state.ts';
import type { MoveState, VolumeState } from '../../model/volume-state.ts';
import { durabilityView, failsOver } from './durability-view.ts';
import type { HostNotes } from './host-notes.ts';

export interface StorageWarning {
  readonly kind: 'copy-behind' | 'copy-missing';
  /** `APP/VOLUME` */
  readonly subject: string;
  readonly text: string;
  readonly lostHost?: string;
}

/** `notes` is by host. */
export function storageViews(
  state: AppsState,
  app: AppState,
  notes: ReadonlyMap<string, HostNotes>,
): readonly StorageView[] {
  return Object.entries(app.volumes).map(([name, host]) => {
    const identity = identityOf(app, name);
    const { copies = {}, moving, stayed = null, recovered, away, log } = identity ?? {};
    const durability = durabilityView(log);
    const notesOn = (each: string) => notes.get(each)?.copying?.[`${app.name}/${name}`];
    // The notes of a lost holder are its last ones, and the copy may be newer.
    const sent = notesOn(host)?.sent ?? {};
    const copyOn = ([each, copyState]: readonly [string, CopyView['state']]): CopyView => ({
      host: each,
      state: state.hosts[each]?.lost === undefined ? copyState : 'lost',
      upTo: Math.max(sent[each]?.upTo ?? 0, notesOn(each)?.upTo ?? 0) || null,
      // The target refuses a first transfer until it has the same schedule. After a minute, the copy is `behind`.
      problem: (!away && copyState !== 'new' && sent[each]?.problem) || null,
    });
    return {
      name,
      host,
      failover: identity && failsOver(identity) ? 'auto' : 'manual',
      copies: Object.entries(copies).map(copyOn),
      hint: identity === undefined ? null : shortfall(state, app, name, identity),
      moving: moving === undefined ? null : movingView(moving, sent[moving.to]?.bytes ?? 0),
      stayed,
      recovered:
        recovered === undefined
          ? null
          : { from: recovered.from, upTo: recovered.up_to, at: recovered.at, ...(recovered.whole && { whole: true }) },
      ...(durability && { durability }),
    };
  });
}

function movingView({ to, phase, runs }: MoveState, bytes: number): StorageView['moving'] {
  return { to, phase, bytes, ...(runs && (phase === 'copy' ? { awaited: runs.names } : { late: runs.names })) };
}

function shortfall(state: AppsState, app: AppState, name: string, identity: VolumeState): string | null {
  const { plain, copies: wanted = 1 } = storageOf(app, name) ?? {};
  const { host, copies = {}, obstacle, lost, away, claim } = identity;
  const count = Object.keys(copies).length;
  if (plain || count >= wanted || lost || away || claim) return null;
  const subject = `The volume "${name}" has`;
  if (obstacle !== undefined) return `${subject} no snapshots and no copy on ${host}: ${obstacle}.`;
  if (!state.hosts[host]?.pool)
    return adviceText(
      advice`${subject} no snapshots and no copy: ${host} has no pool. Run ${stellwerk('pool', 'convert')} there.`,
    );
  const other = Object.keys(state.hosts).find((each) => each !== host && !(each in copies));
  const fix =
    other === undefined
      ? 'Add a host'
      : advice`It needs an available host with a pool: see ${stellwerk('doctor')} on ${other}`;
  const absent = Object.keys(copies).filter((each) => state.hosts[each]?.lost !== undefined).length;
  const amount = `${count} of ${wanted} copies${absent === 0 ? '' : `, ${absent} of them out of reach`}`;
  return `${subject} ${count === 0 ? 'no copy on another host' : amount}. ${adviceText(fix)}.`;
}

function isAsked(app: AppState, name: string): boolean {
  const { copies, failover } = storageOf(app, name) ?? {};
  return copies !== undefined || failover !== undefined;
}

/** A cluster that has never had room for the default copy gets only the hint of the view. */
export function storageWarnings(state: AppsState, app: AppState): readonly StorageWarning[] {
  return Object.keys(app.volumes).flatMap((name) => {
    const [identity, subject] = [identityOf(app, name), `${app.name}/${name}`];
    if (identity === undefined || identity.away || identity.lost) return [];
    const missing = isAsked(app, name) ? shortfall(state, app, name, identity) : null;
    const late = Object.entries(identity.copies ?? {}).flatMap(([host, copyState]): readonly StorageWarning[] => {
      const isLost = state.hosts[host]?.lost !== undefined;
      if (isLost)
        return [
          {
            kind: 'copy-missing',
            subject,
            text: `The copy of ${subject} is on ${host}, ${mayRun(state.hosts[host]) ? 'whose agent is down' : 'which is lost'}.`,
            lostHost: host,
          },
        ];
      const text = `The copy of ${subject} on ${host} is more than a minute behind.`;
      return copyState === 'behind' ? [{ kind: 'copy-behind', subject, text }] : [];
    });
    return missing === null ? late : [...late, { kind: 'copy-missing', subject, text: `${app.name}: ${missing}` }];
  });
}

/** About the volumes whose data a single disk has. A first copy or backup that is under way counts. */
export function unprotectedNotes(
  app: string,
  views: readonly StorageView[],
  { repository, tasks, excluded, drill }: Pick<BackupsView, 'repository' | 'tasks' | 'excluded' | 'drill'>,
): readonly string[] {
  return views.flatMap(({ name, host, copies }) => {
    if (drill !== undefined || copies.some(({ state }) => state !== 'lost')) return [];
    const note = (more: string): string =>
      copies.length === 0
        ? `The volume "${name}" has neither a copy nor a backup, so its data is lost with the disk of ${host}. ${more}`
        : `The volume "${name}" has no backup, and its copy is out of reach, so new data is lost with the disk of ${host}. ${more}`;
    if (excluded.includes(`${app}/${name}`)) return note('It has "backup: false".');
    if (repository === null)
      return note(adviceText(advice`To start backups: ${stellwerk('backups', 'setup', 'REPOSITORY')}`));
    const task = tasks[`${app}/${name}`];
    const hasFailed = task?.last === null && (task.isOverdue || (task.failure !== null && !task.failure.isWaiting));
    return hasFailed ? note(adviceText(advice`See: ${stellwerk('backups', 'status')}`)) : [];
  });
}

const recentMs = 24 * 3_600_000;

/** Why copies are behind. Only the holder knows it. */
export function transferWarnings(views: readonly StorageView[]): readonly string[] {
  return views.flatMap(({ name, copies }) =>
    copies.flatMap(({ host, state, problem }) =>
      state === 'behind' && problem ? `The volume "${name}" does not reach ${host}: ${problem}` : [],
    ),
  );
}

/** What the operator should know, although nothing waits for a repair. */
export function storageHints(app: AppState, views: readonly StorageView[], nowMs: number): readonly string[] {
  const [update] = app.updates;
  return [
    ...(update?.unsaved === undefined ? [] : [`The update to r${update.release} has taken ${update.unsaved}`]),
    ...views.flatMap(({ name, host, hint, recovered, moving }) => [
      ...(hint === null || isAsked(app, name) ? [] : [hint]),
      ...(moving === null
        ? []
        : [
            `The volume "${name}" is moving to ${moving.to}${moving.awaited ? `, and waits for the end of ${moving.awaited.join(', ')}` : ''}.`,
          ]),
      ...(recovered !== null && nowMs - recovered.at < recentMs
        ? [
            `The volume "${name}" of ${recovered.from} continues from its copy on ${host}. ${presenceText(recovered.upTo, recovered.whole)}`,
          ]
        : []),
    ]),
  ];
}

export function presenceText(upToMs: number, isWhole = false): string {
  return isWhole ? 'No commit is missing.' : `Its data is present at least up to ${utcText(upToMs)}.`;
}
