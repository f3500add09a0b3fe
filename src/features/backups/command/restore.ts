// Restores volumes from their backups into a running cluster.

import { printCopiedAccess } from '../../../apps/deployment/cluster/copied-data.ts';
import { appView, sendAction } from '../../../apps/deployment/cluster/requests.ts';
import { volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import type { PromoteAction } from '../../../apps/model/api.ts';
import { type AppsState, appsStateOf, identityOf, specOf } from '../../../apps/model/state.ts';
import { endedRunsLines } from '../../../apps/storage/model/restore-effects.ts';
import { groupBy } from '../../../base/group-by.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { preciseUtcText, utcText } from '../../../base/time-text.ts';
import { settle } from '../../../cli/apps/change.ts';
import { confirmedHosts, type OffOptions } from '../../../cli/apps/host-off.ts';
import { undoCommand } from '../../../cli/apps/volume/restore.ts';
import { inSteps, partlyDoneText } from '../../../cli/remote/interrupt.ts';
import type { WaitOptions } from '../../../cli/remote/options.ts';
import type { Session } from '../../../cli/remote/session.ts';
import { call } from '../../../client/call.ts';
import { clockOf } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { exits, PartlyDone, UsageError } from '../../../client/exits.ts';
import { patient } from '../../../client/patient.ts';
import { poll } from '../../../client/poll.ts';
import { confirm } from '../../../terminal/ask.ts';
import { progressLine } from '../../../terminal/progress-line.ts';
import { chooseBackups, lastSaved, replayWarnings, requireSameVersions } from '../choose.ts';
import { setRulesOf } from '../plan.ts';
import { backupLines, backupsIn, backupsView, repositoryMs } from './show.ts';

export interface RestoreOptions extends WaitOptions, OffOptions {
  readonly backup?: string;
  readonly at?: number;
  /** With `at`: how far a log is replayed. */
  readonly instantMs?: number;
  readonly host?: string;
  readonly yes: boolean;
}

export async function stateOf(cluster: Pick<Cluster, 'get' | 'clock'>): Promise<AppsState | null> {
  const schedule = await call(patient(cluster), 'GET /v1/schedule');
  return appsStateOf(schedule?.data);
}

/** `snapshots` are by the name of the volume. Resolves with the app's revision when the host has promoted them. */
export async function promote(
  cluster: Pick<Cluster, 'get' | 'post' | 'user' | 'clock'>,
  app: string,
  action: Omit<PromoteAction, 'action'>,
  withinMs: number,
): Promise<number> {
  const { revision, generations = {} } = await sendAction(cluster, app, { action: 'promote', ...action });
  const isDone = async (): Promise<boolean> => {
    const state = (await stateOf(cluster))?.apps[app];
    return Object.entries(generations).every(([name, generation]) => {
      const identity = state && identityOf(state, name);
      return identity !== undefined && identity.generation >= generation && identity.claim === undefined;
    });
  };
  if (await poll(clockOf(cluster), withinMs, isDone, Boolean)) return revision;
  throw new PartlyDone(`${action.host} has not switched to the restored data yet. See: stellwerk status ${app}`);
}

/** What is read after the `whole` backup is its log. */
export function downloadText(volume: string, read: number, whole: number): string {
  if (read > whole) return `${volume}: ${formatBytes(read - whole)} of its log`;
  return `${volume}: ${formatBytes(read)} of ${formatBytes(whole)}`;
}

export function reachedText(atMs: number, untilMs = Number.POSITIVE_INFINITY): string {
  if (atMs > untilMs) return `${preciseUtcText(atMs)}, the time of its backup`;
  if (atMs < untilMs) return `${utcText(atMs)}, where its saved log ends`;
  return atMs % 1000 === 0 ? utcText(atMs) : preciseUtcText(atMs);
}

export async function restoreVolumes(
  session: Session,
  subjects: readonly string[],
  options: RestoreOptions,
): Promise<number> {
  const { cluster, print } = session;
  const [app = ''] = subjects[0]?.split('/') ?? [];
  const isWholeApp = subjects.length === 1 && subjects[0] === app;
  if (!isWholeApp && !subjects.every((each) => /^[^/]+\/[^/]+$/.test(each) && each.startsWith(`${app}/`)))
    throw new UsageError('expected an app, or volumes of one app as APP/VOLUME');
  const state = (await stateOf(cluster))?.apps[app];
  const hosts = state?.volumes ?? {};
  const view = await backupsView(cluster);
  const { everyMs } = view.policy;
  const rules = setRulesOf(state, everyMs);
  const saved = Object.keys(hosts)
    .map((name) => `${app}/${name}`)
    .filter((volume) => !view.excluded.includes(volume) && !rules.unused?.includes(volume));
  const all = await backupsIn(cluster);
  const wishes = { ...options, cluster: view.cluster, everyMs };
  const whole = state?.release === undefined ? lastSaved(all, saved, wishes) : saved;
  const volumes = isWholeApp ? whole : [...new Set(subjects)];
  if (volumes.length === 0) throw new Error(`${app} has no volumes that get backups`);
  const nameOf = (volume: string): string => volume.slice(app.length + 1);
  const hostOf = (volume: string): string => options.host ?? hosts[nameOf(volume)] ?? '';
  const unknown = volumes.find((volume) => hostOf(volume) === '');
  const serving = state && specOf(state, state.release);
  if (unknown !== undefined) {
    const [own] = serving?.processes[nameOf(unknown)]?.volumes ?? [];
    const way = own === undefined ? 'to create it, add --host HOST' : `the process of that name has ${app}/${own}`;
    throw new Error(`the cluster has no volume ${unknown}; ${way}`);
  }
  if (serving)
    requireSameVersions({ ...serving, app }, all, new Map(volumes.map((each) => [each, hostOf(each)])), wishes);
  const chosen = chooseBackups(all, volumes, { ...wishes, ...rules });
  const others = saved.filter((volume) => !volumes.includes(volume));
  const way = [...others, ...volumes].every((volume) => whole.includes(volume))
    ? ` If it must match, restore all volumes:  stellwerk backups restore ${app}`
    : '';
  const rest = `The present data stays in ${others.join(', ')}.${way}`;
  const ended = endedRunsLines(await appView(cluster, app), volumes.map(nameOf));
  const untilMs = options.instantMs ?? options.at;
  const isExact = options.backup !== undefined && options.at === undefined;
  const logged = [...chosen.backups].flatMap(([volume, { logUntilMs }]) => (isExact || !logUntilMs ? [] : volume));
  const advanced = [...chosen.backups].flatMap(([volume, { atMs, logUntilMs = 0 }]) =>
    logged.includes(volume) && logUntilMs > atMs ? volume : [],
  );
  const warnings = [
    ...chosen.warnings,
    ...replayWarnings(chosen.backups, advanced),
    ...ended,
    ...(others.length === 0 ? [] : [rest]),
  ];
  const backups = [...chosen.backups.values()].map(({ logUntilMs, ...backup }) => ({
    ...backup,
    ...(logUntilMs !== undefined && !isExact && { logUntilMs: Math.min(logUntilMs, untilMs ?? logUntilMs) }),
  }));
  print({ backups, warnings }, ...backupLines(backups, false), ...warnings.map((text) => `warning: ${text}`));
  const off = await confirmedHosts(cluster, app, volumes.map(nameOf), options);
  if (!options.yes) await confirm(`Stop the users of ${volumes.join(', ')}, and continue with this data?`);

  const progress = progressLine(process.stderr);
  const snapshots: Record<string, string> = {};
  const times = new Map<string, number>();
  for (const [volume, backup] of chosen.backups) {
    const host = hostOf(volume);
    const log = logged.includes(volume) && { log: untilMs === undefined ? {} : { untilMs } };
    const request = { backup: backup.id, volume, host, ...log };
    const ask = () => call(cluster, 'POST /v1/cluster-backups/fetch', { body: request, timeoutMs: repositoryMs });
    const { snapshot = '', reached } = await poll(clockOf(cluster), Number.POSITIVE_INFINITY, ask, (answer) => {
      progress.show(downloadText(volume, answer.bytes, backup.bytes));
      return answer.snapshot !== undefined;
    }).finally(progress.clear);
    snapshots[nameOf(volume)] = snapshot;
    if (reached) times.set(volume, reached.atMs);
    if (reached?.warning) print({ volume, warning: reached.warning }, `warning: ${reached.warning}`);
  }
  const before = await volumesOn(cluster, app);
  let revision = 0;
  const byHost = groupBy(volumes, hostOf);
  for (const [host, own] of byHost) {
    const action = {
      host,
      snapshots: Object.fromEntries(own.map(nameOf).map((name) => [name, snapshots[name] ?? ''])),
    };
    const restore = (): Promise<number> =>
      promote(cluster, app, { ...action, ...(off.length > 0 && { off }) }, options.deadline);
    revision = await (host === [...byHost.keys()].at(-1) ? restore() : inSteps(partlyDoneText, restore));
    print({ app, ...action }, `Restored on ${host}: ${own.join(', ')}. Former files there are kept.`);
  }
  for (const [volume, atMs] of times) {
    print({ volume, reachedMs: atMs }, `${volume} has the commits up to ${reachedText(atMs, untilMs)}.`);
  }
  const undo = await undoCommand(session, before, app, Object.keys(snapshots));
  if (undo !== null) print({ app, undo }, `To undo it:  ${undo}`);
  await printCopiedAccess(cluster, app, print);
  const names = ((await appView(cluster, app))?.processes ?? []).flatMap(({ name, volumes: used }) =>
    used.some((each) => Object.hasOwn(snapshots, each.name)) ? name : [],
  );
  return names.length === 0 ? exits.fine : settle(session, { app, revision, names, deadline: options.deadline });
}
