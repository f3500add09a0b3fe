// Restores volumes from their backups into a running cluster.
import { type AppsState, appsStateOf, identityOf } from '../../../apps/model/state.ts';
import type { FetchAnswer } from '../../../apps/storage/backup/api.ts';
import type { JsonObject } from '../../../base/json.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { accepted } from '../../../client/agent.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { exits, PartlyDone, UsageError } from '../../../client/exits.ts';
import { canAsk, confirm } from '../../../terminal/ask.ts';
import { progressLine } from '../../../terminal/progress-line.ts';
import type { WaitOptions } from '../../remote/options.ts';
import type { Session } from '../../remote/session.ts';
import { poll } from '../../remote/watch.ts';
import { settle } from '../change.ts';
import { appView, patiently, sendAction } from '../requests.ts';
import { post } from './change.ts';
import { backupLines, backupsIn, backupsView } from './show.ts';

export interface RestoreOptions extends WaitOptions {
  readonly backup?: string;
  readonly host?: string;
  readonly yes: boolean;
}

export async function stateOf(cluster: Pick<Cluster, 'get'>): Promise<AppsState | null> {
  const schedule = accepted(await patiently(() => cluster.get('/v1/schedule'))) as {
    readonly data?: JsonObject;
  } | null;
  return appsStateOf(schedule?.data);
}

/** `snapshots` are by the name of the volume. Resolves with the app's revision when the host has promoted them. */
export async function promote(
  cluster: Pick<Cluster, 'get' | 'post' | 'user'>,
  app: string,
  action: { readonly host: string; readonly snapshots: Readonly<Record<string, string>> },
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
  if (await poll(withinMs, isDone, Boolean)) return revision;
  throw new PartlyDone(`${action.host} has not switched to the restored data yet. See: stellwerk status ${app}`);
}

export async function restoreVolumes(
  session: Session,
  volumes: readonly string[],
  options: RestoreOptions,
): Promise<number> {
  const { cluster, print } = session;
  const [app = '', first = ''] = volumes[0]?.split('/') ?? [];
  if (!volumes.every((each) => /^[^/]+\/[^/]+$/.test(each) && each.startsWith(`${app}/`)))
    throw new UsageError('expected volumes of one app, as APP/VOLUME');
  if (options.backup !== undefined && volumes.length > 1) throw new UsageError('--backup takes a single volume');
  const host = options.host ?? (await stateOf(cluster))?.apps[app]?.volumes[first];
  if (host === undefined) throw new Error(`the cluster has no volume ${volumes[0]}; to create it, add --host HOST`);
  const own = (await backupsView(cluster)).cluster;
  const all = await backupsIn(cluster);
  const chosen = volumes.map((volume) => {
    const backup = all.find(({ id, subject, cluster }) =>
      options.backup === undefined ? subject === volume && cluster === own : id === options.backup,
    );
    if (backup !== undefined) return { volume, backup };
    throw new Error(`there is no backup ${options.backup ?? `of ${volume}`}; see: stellwerk backups list --all`);
  });
  const backups = chosen.map(({ backup }) => backup);
  print({ backups }, ...backupLines(backups, false));
  if (!options.yes && canAsk()) await confirm(`Stop the users of ${volumes.join(', ')}, and continue with this data?`);

  const progress = progressLine(process.stderr);
  const snapshots: Record<string, string> = {};
  for (const { volume, backup } of chosen) {
    const ask = async () => accepted(await post(cluster, 'fetch', { backup: backup.id, volume, host })) as FetchAnswer;
    const { snapshot = '' } = await poll(Number.POSITIVE_INFINITY, ask, (answer) => {
      progress.show(`${volume}: ${formatBytes(answer.bytes)} of ${formatBytes(backup.bytes)}`);
      return answer.snapshot !== undefined;
    }).finally(progress.clear);
    snapshots[volume.slice(app.length + 1)] = snapshot;
  }
  const revision = await promote(cluster, app, { host, snapshots }, options.deadline);
  print({ app, host, snapshots }, `Restored on ${host}: ${volumes.join(', ')}. Former files there are kept.`);
  const names = ((await appView(cluster, app))?.processes ?? []).flatMap(({ name, volumes: used }) =>
    used.some((each) => Object.hasOwn(snapshots, each.name)) ? name : [],
  );
  return names.length === 0 ? exits.fine : settle(session, { app, revision, names, deadline: options.deadline });
}
