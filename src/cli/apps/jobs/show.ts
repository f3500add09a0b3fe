// `jobs list`, `jobs history` and `jobs logs`.

import { allApps, appNamed, appsView } from '../../../apps/deployment/cluster/requests.ts';
import { isFailure } from '../../../apps/model/job-state.ts';
import { attachedRuns, endText, hasFailed, runName } from '../../../apps/model/job-view.ts';
import { timeText } from '../../../base/time-text.ts';
import { exits } from '../../../client/exits.ts';
import { tell } from '../../../terminal/tell.ts';
import type { Session } from '../../remote/session.ts';
import { followRuns } from './follow.ts';
import { type LoggedRun, runLog } from './run-log.ts';
import { jobIn, runsIn, type Selection } from './select.ts';
import { historyLines, jobTableLines } from './text.ts';

/** `only` is null for all apps. */
export async function list({ cluster, print }: Session, only: string | null): Promise<number> {
  const apps = only === null ? await allApps(cluster) : [appNamed(await appsView(cluster, only), only)];
  const lines = jobTableLines(apps, Date.now());
  const jobs = apps.flatMap(({ name: app, jobs }) => jobs.map((job) => ({ app, ...job })));
  const failed = jobs.find(hasFailed);
  print(
    { jobs },
    ...(lines.length > 0
      ? lines
      : [`${only === null ? 'No app has' : `${only} has no`} jobs. The key jobs of stellwerk.yaml defines them.`]),
    ...(failed === undefined
      ? []
      : ['', `For the runs of a job:  stellwerk jobs history ${failed.app}/${failed.name}`]),
  );
  return exits.fine;
}

export async function history({ print }: Session, selection: Selection): Promise<number> {
  const [app, runs] = [selection.app.name, runsIn(selection)];
  const logged = runs.filter(({ outcome }) => outcome !== 'missed');
  const example = logged.find(({ outcome }) => isFailure(outcome)) ?? logged[0];
  print(
    { app, runs },
    ...(runs.length > 0 ? historyLines(runs, Date.now()) : [`The history of ${titleOf(selection)} has no runs.`]),
    ...(example === undefined ? [] : ['', `For the output of a run:  stellwerk jobs logs ${app}/${runName(example)}`]),
  );
  return exits.fine;
}

function titleOf({ app, job, run }: Selection): string {
  return job === undefined ? app.name : `${app.name}/${job}${run === undefined ? '' : `.${run}`}`;
}

export interface LogsOptions {
  readonly follow: boolean;
  readonly lines: number;
  readonly json: boolean;
}

export async function logs({ cluster }: Session, selection: Selection, options: LogsOptions): Promise<number> {
  const [app, job] = [selection.app.name, selection.job ?? jobIn(selection).name];
  const run = runsIn(selection).find(({ outcome }) => outcome !== 'missed');
  if (run === undefined && attachedRuns(selection.app).some(({ name }) => name === `${job}.${selection.run}`))
    throw new Error(`${titleOf(selection)} has no log, because its output goes to the command that has started it`);
  if (run === undefined && selection.run === undefined) throw new Error(`${app}/${job} has not run yet`);
  if (run?.end === null && options.follow) {
    const isMeant = (each: LoggedRun): boolean => each.job === job && each.run === run.run;
    const last = await followRuns(cluster, { app, json: options.json, isMeant });
    if (last !== null) tell(endText(app, last));
    return exits.fine;
  }
  // A host may still have the log of a run that has left the history.
  const logged: LoggedRun = run ?? { job, run: selection.run ?? 0 };
  const log = runLog(cluster, app, logged, options.json, options.lines);
  const { notes, isCut } = await log.printNew();
  for (const { host, text } of notes) tell(`${host}: ${text}`);
  if (isCut)
    tell(`These are only the last lines. To search all:  stellwerk logs ${app}/${runName(logged)} --grep PATTERN`);
  if (run === undefined && log.isEmpty())
    throw new Error(
      `no host has a log of ${titleOf(selection)}; for the runs, see:  stellwerk jobs history ${app}/${job}`,
    );
  if (run === undefined) return exits.fine;
  if (log.isEmpty() && run.end !== null)
    tell(`${run.host ?? 'Its host'} has no log of it, or has deleted it to make room.`);
  const state = run.end === null ? `${app}/${runName(run)} ${run.text}.` : endText(app, run);
  tell(`${state} It ${run.cause?.code === 'start-unknown' ? 'was to start' : 'started'} at ${timeText(run.start)}.`);
  return exits.fine;
}
