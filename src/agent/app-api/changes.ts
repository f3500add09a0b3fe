// Scales, restarts, rolls back and runs jobs, with the checks of the commands. Each returns when the leader has accepted it.
import { type CheckVerdict, decide, requireConsent } from '../../apps/deployment/check/decide.ts';
import { findings } from '../../apps/deployment/check/finding.ts';
import { appsView, requireSchedule, sendAction } from '../../apps/deployment/cluster/requests.ts';
import { lossWarnings, lostByShrinking, writtenOf } from '../../apps/deployment/cluster/written.ts';
import { checkRollback } from '../../apps/deployment/rollback.ts';
import type { Session } from '../../apps/deployment/session.ts';
import type { AppAction, AppView, ProcessView } from '../../apps/model/api.ts';
import { oneSiteText } from '../../apps/model/app-sites.ts';
import { countAfter } from '../../apps/model/process-text.ts';
import { RequestFailure } from '../../http/route.ts';
import type { Change, ChangeOf } from './result-id.ts';

export async function scale(session: Session, name: string, instances: number | 'auto'): Promise<Change> {
  const { app, cluster } = session;
  const view = await existingApp(session);
  const process = processIn(view, name);
  const count = countAfter(process, instances);
  const written = count < process.wanted ? (await writtenOf(cluster, app)).instances : [];
  const lost = lostByShrinking(view, written, new Map([[name, count]]));
  const consent = await consentTo(session, lossWarnings(app, lost, 'If that instance ends, the change'));
  const sent = await send(session, { action: 'scale', process: name, instances, ...consent });
  return { kind: 'instances', atMs: sent.atMs, revision: sent.revision, processes: [name], oldMs: 0 };
}

export async function restart(session: Session, name: string | undefined): Promise<Change> {
  const { app, cluster } = session;
  const view = await existingApp(session);
  const chosen = name === undefined ? view.processes.filter(({ isDatabase }) => !isDatabase) : [processIn(view, name)];
  if (chosen.length === 0) throw new RequestFailure(409, `${app} has no processes other than databases`);
  const processes = chosen.map((each) => each.name);
  const lost = (await writtenOf(cluster, app)).instances.filter((it) => processes.includes(it.process) && !it.isKept);
  await consentTo(session, lossWarnings(app, lost, 'The restart'));
  const { atMs, revision } = await send(session, { action: 'restart', ...(name !== undefined && { process: name }) });
  const oldMs = Math.max(0, ...chosen.flatMap(({ instances }) => instances.map(({ since }) => since)));
  return { kind: 'instances', atMs, revision, processes, oldMs };
}

export async function rollBack(session: Session, wanted: number | undefined): Promise<Change> {
  await existingApp(session);
  const { plan, question, consent } = await checkRollback(session, { to: wanted });
  await requireConsent(session, question);
  // The checks have judged this release, and not the one that a later deployment makes the previous one.
  const to = plan?.to ?? wanted;
  const careful = !session.options.yes;
  return update(session, { action: 'rollback', careful, ...(to !== undefined && { to }), ...consent });
}

/** The scheduler starts one run for each token. */
export async function runJob(session: Session, job: string, token: string): Promise<Change> {
  const { jobs } = await existingApp(session);
  if (!jobs.some(({ name }) => name === job)) throw new RequestFailure(404, `${session.app} has no job "${job}"`);
  const { atMs, revision } = await send(session, { action: 'run-job', job, token });
  return { kind: 'run', atMs, revision, token };
}

export async function update(
  session: Session,
  action: Extract<AppAction, { readonly action: 'deploy' | 'rollback' | 'switch' }>,
): Promise<ChangeOf<'update'>> {
  const { atMs, revision, release, update: number, note } = await send(session, action);
  if (release === undefined || number === undefined) throw new Error(note ?? 'the scheduler has started no update');
  const id = action.action !== 'rollback' && typeof action.release === 'string' ? action.release : null;
  return { kind: 'update', atMs, revision, release, update: number, id };
}

async function send({ app, cluster, report }: Session, action: AppAction) {
  const answer = await sendAction(cluster, app, action);
  for (const text of [...(answer.unused ?? []), ...(answer.sites ? [oneSiteText(answer.sites)] : [])])
    report.warn(text);
  return { ...answer, atMs: Date.now() };
}

async function consentTo(session: Session, losses: readonly string[]): Promise<CheckVerdict['consent']> {
  const { question, consent } = decide(session, findings('doubt', 'files-discarded', losses));
  await requireConsent(session, question);
  return consent;
}

/** Undefined: the cluster certainly does not have it. */
export async function appOf({ app, cluster }: Session): Promise<AppView | undefined> {
  const view = await appsView(cluster, app);
  requireSchedule(view);
  return view.apps?.find(({ name }) => name === app);
}

async function existingApp(session: Session): Promise<AppView> {
  const view = await appOf(session);
  if (view === undefined) throw new RequestFailure(404, `there is no app ${session.app}`, { code: 'no-app' });
  return view;
}

function processIn({ name: app, processes }: AppView, name: string): ProcessView {
  const found = processes.find((each) => each.name === name);
  if (found === undefined) throw new RequestFailure(404, `${app} has no process "${name}"`);
  return found;
}
