// `jobs cancel`, `jobs suspend` and `jobs resume`.
import type { AppView, JobRunView } from '../../../apps/model/api.ts';
import { detachedJob } from '../../../apps/model/job-state.ts';
import { runName } from '../../../apps/model/job-view.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import type { WaitOptions } from '../../remote/options.ts';
import type { Session } from '../../remote/session.ts';
import { poll } from '../../remote/watch.ts';
import { appView } from '../requests.ts';
import { lateLines, requireOfHosts, spreadAction } from '../spread-action.ts';
import { endText } from './follow.ts';
import { jobIn, runsIn, type Selection, wholeJobIn } from './select.ts';
import { nextText } from './text.ts';

export async function cancel(session: Session, selection: Selection, { deadline }: WaitOptions): Promise<number> {
  const { cluster, print } = session;
  const [app, job] = [selection.app.name, selection.job ?? jobIn(selection).name];
  requireOfHosts(cluster, selection.all, 'job-control');
  const meant = cancelledRun(selection);
  const idle = `${app}/${runName({ job, ...(selection.run !== undefined && { run: selection.run }) })} is not running.`;
  if (meant?.run === undefined) {
    print({ app, job, cancelled: false }, idle);
    return exits.fine;
  }
  const { answer, late } = await spreadAction(cluster, app, { action: 'cancel-job', job, run: meant.run });
  const number = answer.run ?? meant.run;
  const containerIn = (view: AppView | null) => view?.runs.find(({ name }) => name === `${job}.${number}`);
  const isLost = containerIn(selection.app)?.state === 'lost';
  const view = await poll(
    deadline,
    () => appView(cluster, app, ''),
    (now) => (containerIn(now)?.state ?? 'lost') === 'lost',
  );
  const run = view?.jobRuns?.find((each) => each.job === job && each.run === number) ?? meant;
  const mayRun = answer.run !== undefined && (isLost || containerIn(view) !== undefined);
  const next = view?.jobs.find(({ name }) => name === job);
  print(
    { app, ...run, cancelled: !answer.repeated, mayRun, late },
    run.end === null ? `${app}/${runName(run)} is cancelled.` : endText(app, run),
    ...(answer.run === undefined && !answer.repeated ? ['Its retries are cancelled.'] : []),
    ...(mayRun ? [`It may still run, because ${run.host} has not confirmed its end.`] : []),
    ...(next && !answer.repeated && (next.running || next.due !== undefined)
      ? [`A start that was due follows at once. To prevent further ones:  stellwerk jobs suspend ${app}/${job}`]
      : []),
    ...lateLines(late),
  );
  return mayRun || late.length > 0 ? exits.partly : exits.fine;
}

/** The named run, else the one under way, else the one whose retry is waiting. */
function cancelledRun(selection: Selection): JobRunView | undefined {
  const { app, job, run } = selection;
  const runs = runsIn(selection);
  if (run !== undefined) return runs[0];
  const active = runs.filter(({ end }) => end === null);
  if (job === detachedJob && active.length > 1)
    throw new UsageError(
      `name one of the detached runs: ${active.map((each) => `${app.name}/${runName(each)}`).join(', ')}`,
    );
  const first = app.jobs.find(({ name }) => name === job)?.queued?.first;
  return active[0] ?? (first === undefined ? undefined : runs.find((each) => (each.run ?? 0) >= first));
}

export async function setSuspension(session: Session, selection: Selection, suspended: boolean): Promise<number> {
  const { cluster, print } = session;
  const [app, job] = [selection.app.name, wholeJobIn(selection).name];
  if (suspended || selection.all.earlier === undefined) requireOfHosts(cluster, selection.all, 'job-control');
  const { view, late } = await spreadAction(cluster, app, { action: suspended ? 'suspend-job' : 'resume-job', job });
  const [name, now] = [`${app}/${job}`, view?.jobs.find((each) => each.name === job)];
  const next = view?.stopped ? 'the app is stopped' : now && nextText(now, Date.now());
  print(
    { app, job, suspended, next: now?.next ?? null, late },
    suspended
      ? `${name} is suspended. To let it start again:  stellwerk jobs resume ${name}`
      : `${name} follows its schedule${next ? `: ${next}` : ''}.`,
    ...(suspended && now?.running ? [`Its present run continues. To end it:  stellwerk jobs cancel ${name}`] : []),
    ...lateLines(late),
  );
  return late.length === 0 ? exits.fine : exits.partly;
}
