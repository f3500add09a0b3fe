// Follows a run and its retries until they have ended.

import { appView } from '../../../apps/deployment/cluster/requests.ts';
import type { AppView, JobRunView } from '../../../apps/model/api.ts';
import { endText, runName } from '../../../apps/model/job-view.ts';
import { clockOf } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { tell } from '../../../terminal/tell.ts';
import { type RunLog, runLog } from './run-log.ts';

export interface Followed {
  readonly app: string;
  readonly json: boolean;
  readonly isMeant: (run: JobRunView) => boolean;
  /** Whether a further run that is meant will start. */
  readonly hasSuccessor?: (view: AppView) => boolean;
}

const lookMs = 500;

/** Prints the output, and returns the last run. Null: the cluster no longer knows it. */
export async function followRuns(cluster: Cluster, followed: Followed): Promise<JobRunView | null> {
  const { app, json, isMeant, hasSuccessor = () => false } = followed;
  const logs = new Map<number | undefined, RunLog | null>();
  const clock = clockOf(cluster);
  let hasLog = true;
  for (; ; await clock.sleep(lookMs)) {
    const view = await appView(cluster, app, '');
    const runs = view?.jobRuns.filter(isMeant) ?? [];
    const goesOn = view !== null && hasSuccessor(view);
    for (const run of runs.toReversed()) {
      const log = logs.has(run.run) ? logs.get(run.run) : runLog(cluster, app, run, json);
      if (!log) continue;
      // The run continues without its log, for example while an agent restarts.
      const printed = await log.printNew().catch((error: Error) => error);
      if (printed instanceof Error && hasLog) tell(`The output is not available at the moment: ${printed.message}`);
      hasLog = !(printed instanceof Error);
      if ('isCut' in printed && printed.isCut) tell(`Some lines of ${runName(run)} are left out.`);
      if (run.end !== null && !hasLog) tell(`For the rest of it:  stellwerk jobs logs ${app}/${runName(run)}`);
      logs.set(run.run, run.end === null ? log : null);
      if (run.end !== null && (goesOn || run !== runs[0])) tell(`${endText(app, run)} Another attempt follows.`);
    }
    const [newest = null] = runs;
    if (!goesOn && newest?.end !== null) return newest;
  }
}
