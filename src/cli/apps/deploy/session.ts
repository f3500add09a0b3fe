// What `deploy` and `secret` have in common.

import type { AppView, HistoryClaim, SecretsView } from '../../../apps/model/api.ts';
import type { AppSites } from '../../../apps/model/app-sites.ts';
import type { Release } from '../../../apps/model/release.ts';
import { type StageWishes, stageOf } from '../../../apps/model/stages.ts';
import type { StandbyWish } from '../../../apps/model/standby.ts';
import { ManifestError } from '../../../apps/project/failure.ts';
import { appNameProblem } from '../../../apps/project/manifest/values.ts';
import { inStage } from '../../../apps/project/stages/names.ts';
import { offered } from '../../../client/capabilities.ts';
import { clockOf } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { AgentUnreachable, attempt, exits, UsageError } from '../../../client/exits.ts';
import { PushFailure, pushExits } from '../../../sync/push/failure.ts';
import type { UploadOptions } from '../../../sync/push/upload.ts';
import { connectTo } from '../../remote/connect.ts';
import { withInterruptMessage } from '../../remote/interrupt.ts';
import type { RemoteOptions } from '../../remote/options.ts';
import { type Destination, destinationOf } from '../../remote/targets.ts';
import { keptRelease } from '../kept-release.ts';
import { appView, patiently } from '../requests.ts';
import type { StageOptions } from '../stage-option.ts';
import { hintAtData } from '../volume/rollback.ts';
import { rollOut } from './follow.ts';
import { Report } from './report.ts';
import type { WarningsFor } from './update-printer.ts';

export interface ReleaseOptions extends RemoteOptions {
  readonly wait: boolean;
  /** The apps whose addresses the release may take. */
  readonly takeFrom?: readonly string[];
  readonly allowUnrelatedHistories?: boolean;
  readonly allowVersionChange?: boolean;
  /** Nobody is asked. */
  readonly strict?: boolean;
  /** These two concern only stages. */
  readonly expires?: number | 'never';
  readonly dataFrom?: string;
  /** Sends one image. Default: the protocol of sync. */
  readonly upload?: (options: UploadOptions) => Promise<unknown>;
}

export interface Session {
  readonly app: string;
  readonly cluster: Cluster;
  readonly report: Report;
  readonly options: ReleaseOptions;
  readonly warningsFor?: WarningsFor;
  /** Set if the project lists this cluster in `sites`. */
  readonly sites?: AppSites;
}

/** `listed` is the cluster of the project, if options have selected other files than the usual ones. */
export type Connect = (app: string, listed?: readonly string[]) => Promise<Session>;

/** What the commands need to reach several clusters. */
export interface Connections {
  /** To the cluster of --to, or else of the project. */
  readonly connect: Connect;
  /** `to` is the name of a remembered cluster, or the value of --to. */
  clusterAt(to: string): Promise<Cluster>;
  connectAt(to: string): Connect;
  /** To the cluster that the project names for the app or its stage, whatever --to says. */
  readonly connectToProject: Connect;
  readonly report: Report;
  readonly options: ReleaseOptions;
}

/** Like `onCluster`, but the command connects after it has checked its input, and errors are events of the report. */
export function onRelease(
  name: string,
  options: ReleaseOptions & StageOptions & { readonly plan?: boolean },
  run: (connect: Connect, connections: Connections) => Promise<number>,
): Promise<void> {
  const report = new Report(options.json);
  // A stage can have a cluster of its own, so a promotion may need two.
  const byStage = new Map<string | undefined, Cluster>();
  const byTargets = new Map<string, Cluster>();
  const announces = !options.plan && !name.endsWith(' list');
  const clusterOf = async (destination: Destination, isAnnounced: boolean): Promise<Cluster> => {
    const key = [...destination.targets].sort().join(' ');
    const cluster = byTargets.get(key) ?? (await connectTo(options, destination, isAnnounced));
    byTargets.set(key, cluster);
    return cluster;
  };
  const clusterFor = async (stage: string | undefined, listed: readonly string[]): Promise<Cluster> => {
    const cluster = await clusterOf(await destinationOf({ to: options.to, stage }, 'project', listed), announces);
    byStage.set(stage, cluster);
    return cluster;
  };
  const clusterAt = async (to: string): Promise<Cluster> => {
    const destination = await destinationOf({ to }, 'project');
    if (to === options.to) return clusterOf(destination, announces);
    // The command names each site when it gets to it.
    const { detour: _detour, ...silent } = destination;
    if (silent.known !== undefined) return clusterOf(silent, false);
    throw new UsageError(`this computer knows no cluster ${to}. Add it:  stellwerk clusters add ${to} HOST…`);
  };
  const connectBy =
    (find: typeof clusterFor): Connect =>
    async (app, listed = []) => {
      const own = stageOf(app);
      const problem = appNameProblem(own?.app ?? app);
      if (problem !== null)
        throw new UsageError(
          `name of the app: ${problem}. A project has the name of its folder, unless stellwerk.yaml has:  name: NAME`,
        );
      const cluster = await find(options.stage ?? own?.stage, listed);
      return { app: inStage(own?.app ?? app, own?.stage), cluster, report, options };
    };
  const connections: Connections = {
    connect: connectBy(async (stage, listed) => byStage.get(stage) ?? clusterFor(stage, listed)),
    clusterAt,
    connectAt: (to) => connectBy(() => clusterAt(to)),
    connectToProject: connectBy(async (stage) => clusterOf(await destinationOf({ stage }, 'project'), false)),
    report,
    options,
  };
  return attempt(name, async () => {
    try {
      return await withInterruptMessage(() => run(connections.connect, connections));
    } catch (error) {
      const { message } = error as Error;
      const code = error instanceof PushFailure ? error.exitCode : null;
      report.print({ kind: 'error', message }, []);
      if (error instanceof ManifestError || code === pushExits.usage) throw new UsageError(message);
      throw code === pushExits.unreachable ? new AgentUnreachable(message) : error;
    } finally {
      for (const cluster of byTargets.values()) cluster.close();
    }
  });
}

export async function secretsOf({ cluster, app }: Session): Promise<SecretsView> {
  const reply = await patiently(clockOf(cluster), () => cluster.get(`/v1/apps/${app}/secrets`));
  return offered(reply, 'apps') as SecretsView;
}

export function storedRelease({ cluster, app }: Session, number: number): Promise<Release> {
  return keptRelease(cluster, app, number);
}

/** Null: the app has none. `view` saves a request. */
export async function servingRelease(session: Session, view?: AppView | null): Promise<Release | null> {
  const number = (view === undefined ? await appView(session.cluster, session.app) : view)?.release;
  return number == null ? null : storedRelease(session, number);
}

/** Deploys a release that the cluster has, by its id or number. Returns the exit code. */
export async function start(
  { app, cluster, report, options, warningsFor, sites }: Session,
  { processes, prepare, prepareWithinMs = 0 }: Release,
  release: string | number,
  more: HistoryClaim & Pick<StageWishes, 'data'> & StandbyWish = {},
): Promise<number> {
  const limits = Object.values(processes).map(
    ({ update, stopWithinMs = 0 }) => update.readyWithinMs + update.watchMs + update.drainMs + stopWithinMs,
  );
  const { takeFrom, expires, allowVersionChange } = options;
  const wishes = {
    ...(takeFrom && { takeFrom }),
    ...(expires && { expiresAfterMs: expires }),
    ...(sites && { sites }),
    ...more,
  };
  const action = { action: 'deploy', release, ...wishes, ...(allowVersionChange && { allowVersionChange }) } as const;
  const code = await rollOut({
    client: cluster,
    app,
    action,
    report,
    wait: options.wait,
    warningsFor,
    stepMs: Math.max(prepareWithinMs, ...limits),
  });
  if (code === exits.notFine && prepare !== undefined) await hintAtData(cluster, app, report);
  return code;
}
