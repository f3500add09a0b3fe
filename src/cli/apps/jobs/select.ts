// Finds the app, the job and the run that the arguments name.

import { appNamed, appNames, appsView } from '../../../apps/deployment/cluster/requests.ts';
import type { AppView, JobRunView, JobView } from '../../../apps/model/api.ts';
import { detachedJob } from '../../../apps/model/job-state.ts';
import { stageApp } from '../../../apps/model/stages.ts';
import { UsageError } from '../../../client/exits.ts';
import { suggestion } from '../../../config/suggest.ts';
import type { Session } from '../../remote/session.ts';

export interface Name {
  readonly app: string | undefined;
  readonly job: string | undefined;
  readonly run: number | undefined;
}

/** Reads `APP/JOB.N`, `APP JOB.N` or `JOB.N`. The number is optional. */
export function parseName(words: readonly string[]): Name {
  const text = words.join('/');
  const [whole, app, job, run] = /^(?:(?:([\w-]+)\/)?([\w-]+)(?:\.(\d{1,9}))?)?$/.exec(text) ?? [];
  if (whole === undefined) throw new UsageError(`${words.join(' ')}: expected APP/JOB, or APP/JOB.N for one run`);
  return { app, job, run: run === undefined ? undefined : Number(run) };
}

export interface Selection extends Omit<Name, 'app'> {
  readonly app: AppView;
}

/** A single word is a job of the project folder, or else an app. */
export async function select(session: Session, name: Name, stage: string | undefined): Promise<Selection> {
  const { cluster, appOr, ownApp } = session;
  const load = async (app: string) => ({ app: appNamed(await appsView(cluster, app), app) });
  const { job, run } = name;
  if (name.app !== undefined || job === undefined || run !== undefined)
    return { ...name, ...(await load(await appOr(name.app))) };
  const own = await ownApp();
  const found = own === null ? null : await load(own);
  const isApp = (await appNames(cluster)).some((each) => each === job || each === stageApp(job, stage));
  if (found !== null && (!isApp || found.app.jobs.some((each) => each.name === job))) return { ...name, ...found };
  if (!isApp) throw new Error(`there is no app "${job}". Outside of its project folder, name a job as APP/${job}`);
  return { job: undefined, run, ...(await load(await appOr(job))) };
}

export function jobIn({ app, job }: Selection): JobView {
  const found = app.jobs.find(({ name }) => name === job);
  if (found !== undefined) return found;
  const names = app.jobs.map(({ name }) => name);
  if (job === detachedJob)
    throw new Error('a detached run is no job; start one with "stellwerk run --detach APP PROGRAM"');
  if (names.length === 0) throw new Error(`${app.name} has no jobs; the key jobs of stellwerk.yaml defines them`);
  if (job === undefined) throw new UsageError(`name a job: ${names.map((name) => `${app.name}/${name}`).join(', ')}`);
  throw new Error(`${app.name} has no job "${job}"${suggestion(job, names)}`);
}

/** For a command that acts on a job, and not on one of its runs. */
export function wholeJobIn(selection: Selection): JobView {
  const found = jobIn(selection);
  if (selection.run !== undefined)
    throw new UsageError(`name the job without the number of a run: ${selection.app.name}/${found.name}`);
  return found;
}

/** Newest first. A job that a deployment has removed may still have a run. */
export function runsIn(selection: Selection): readonly JobRunView[] {
  const { app, job, run } = selection;
  const runs = app.jobRuns.filter((each) => each.job === (job ?? each.job));
  if (runs.length === 0 && job !== undefined && job !== detachedJob) jobIn(selection);
  return runs.filter((each) => run === undefined || each.run === run);
}
