// Runs the thread of the drains while the cluster has any.
import { join } from 'node:path';
import pLimit from 'p-limit';
import type { Stops } from '../../agent/daemon.ts';
import type { AgentCore, RunningFeature } from '../../agent/node/feature.ts';
import { drillOf } from '../../apps/model/drill.ts';
import { routerPath } from '../../apps/router/layout.ts';
import { pruneRetiredLogs } from '../../apps/router/retired-logs.ts';
import { keyFileOf } from '../../apps/setup/keys.ts';
import { errorText } from '../../base/error-text.ts';
import { entriesOf } from '../../base/folder-entries.ts';
import { removeFile } from '../../base/replace-file.ts';
import { loadMaster } from '../../lithos/config/master.ts';
import { threadProgram } from '../../native/thread-program.ts';
import { drainRoutes } from './agent/routes.ts';
import { noProgress, type OwnDrain, type Progress } from './api.ts';
import { logDrainFindings } from './problems.ts';
import { drainRecords, drainsRequestsOf, storedDrains } from './records.ts';
import { refuseNewerPositions } from './saved.ts';
import { type DrainsJob, type DrainsThread, startThread } from './thread.ts';

/** Notices a failed thread, changed folders and expired logs. */
const reviewMs = 30_000;

export function start(core: AgentCore, ends: Stops): RunningFeature {
  const { records, hostname, options, settings, appNames } = core;
  const program = threadProgram(new URL('./log-drains-worker.cjs', import.meta.url));
  const [positions, keyFile] = [join(options.storageDir, 'log-drains'), keyFileOf(options.configDir, 'secrets')];
  refuseNewerPositions(positions, ends.warn);
  const inTurn = pLimit(1);
  const progress = new Map<string, Progress>();
  let running: { readonly job: DrainsJob; readonly thread: DrainsThread } | null = null;
  let obstacle: string | null = null;
  let timer: NodeJS.Timeout | undefined;
  let isStopped = false;

  /** Null: this host has nothing to send. Throws if it cannot find its logs. */
  function wantedJob(): DrainsJob | null {
    const drains = isStopped || drillOf(records) ? [] : storedDrains(records);
    const host = drains.length === 0 ? null : settings();
    if (host === null) return null;
    const loaded = loadMaster(options.lithosMaster);
    // The tree keeps its folders too, while the file has a mistake.
    const output = loaded.kind === 'loaded' ? loaded.master.stdioLogDir : running?.job.folders.output;
    if (output === undefined)
      throw new Error(`${options.lithosMaster} cannot be used, so the folder of the logs is unknown`);
    return { drains, folders: { output, requests: routerPath(host, 'log') }, positions, keyFile, hostname };
  }

  async function review(): Promise<void> {
    const job = wantedJob();
    const failure = running?.thread.failure() ?? null;
    if (failure !== null) ends.warn(`log drains: ${failure}`);
    else if (JSON.stringify(job) === JSON.stringify(running?.job ?? null)) return;
    await running?.thread.stop(isStopped ? 'after-last-lines' : 'at-once');
    running = null;
    for (const name of progress.keys()) if (!job?.drains.some((drain) => drain.name === name)) progress.delete(name);
    if (job !== null) {
      const thread = startThread(program, job, (report) =>
        'warning' in report ? ends.warn(report.warning) : progress.set(report.name, report.progress),
      );
      running = { job, thread };
    }
    for (const { name } of entriesOf(positions))
      if (records.isUnset(drainRecords.key(name.replace(/\.json$/, '')))) removeFile(join(positions, name));
  }

  function prune(): void {
    const host = settings();
    try {
      if (host !== null) pruneRetiredLogs(routerPath(host, 'log'), (app) => drainsRequestsOf(records, app), Date.now());
    } catch (error) {
      ends.warn(`log drains: the request log of a removed app cannot be deleted: ${errorText(error)}`);
    }
  }

  function reviewInTurn(): Promise<void> {
    return inTurn(async () => {
      obstacle = await review().then(() => null, errorText);
      prune();
      clearTimeout(timer);
      if (!isStopped && drainRecords.all(records).size > 0) timer = setTimeout(reviewInTurn, reviewMs).unref();
    });
  }

  let version = 0;
  const onRecords = (): void => {
    const before = version;
    version = records.version(drainRecords.kind);
    // A replacement of the keys changes a record without raising the version of its kind.
    if (version !== before || running !== null) void reviewInTurn();
  };
  const unsubscribe = records.onChange(onRecords);
  onRecords();
  ends.stops.push(() => {
    isStopped = true;
    unsubscribe();
    return reviewInTurn();
  });

  const own = (): readonly OwnDrain[] =>
    (version === 0 ? [] : storedDrains(records)).map(({ name }) => {
      const known = progress.get(name) ?? noProgress;
      return { name, ...known, error: obstacle ?? running?.thread.failure() ?? known.error };
    });
  return {
    findings: (nowMs) => logDrainFindings(own(), nowMs),
    routes: drainRoutes({
      records,
      peers: core.cluster,
      http: core.http,
      keyFile,
      own,
      appNames,
      nowMs: Date.now,
      test: async (target, by) => (await import('./sending/sink.ts')).sendTestLine(target, hostname, by),
    }),
  };
}
