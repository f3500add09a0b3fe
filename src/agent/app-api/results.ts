// Judges a change by the rules with which its command chooses the exit code.

import { appView } from '../../apps/deployment/cluster/requests.ts';
import type { Session } from '../../apps/deployment/session.ts';
import { verdictOn } from '../../apps/deployment/start/verdict.ts';
import type { AppView, InstanceView, UpdateView } from '../../apps/model/api.ts';
import { endText, isQueued } from '../../apps/model/job-view.ts';
import { shortfallLines } from '../../apps/model/process-notes.ts';
import { hasSettled, isStuck, updateIn } from '../../apps/model/progress.ts';
import { ask } from '../../client/call.ts';
import { clockOf } from '../../client/clock.ts';
import { exits } from '../../client/exits.ts';
import { poll } from '../../client/poll.ts';
import { followBuild } from '../../features/builder/client.ts';
import { RequestFailure } from '../../http/route.ts';
import type { Result } from './contract.ts';
import type { Change, ChangeOf } from './result-id.ts';
import { consentCode, consentText, warningSink } from './session.ts';

/** The change is made, and the cluster keeps trying to complete it. */
export const partlyCode = 'partly-done';

/** A change that has not appeared within this time was lost with its leader. */
const arrivalMs = 90_000;
/** The default of --deadline. */
const settleMs = 300_000;

const reachHint = 'If the registry has a private address, allow it:  stellwerk builder enable --reach ADDRESS';

const running = (text: string): Result => ({ state: 'running', text });
const succeeded = (text: string): Result => ({ state: 'succeeded', text });
const failed = (code: string, text: string): Result => ({ state: 'failed', code, text });

export function awaitResult(session: Session, change: Change, withinMs: number): Promise<Result> {
  const look = () => resultOf(session, change);
  return poll(clockOf(session.cluster), withinMs, look, ({ state }) => state !== 'running');
}

async function resultOf(session: Session, change: Change): Promise<Result> {
  if (change.kind === 'done') return succeeded('The change has needed no restart.');
  if (change.kind === 'stored') return succeeded(`The secret is stored for the first release of ${session.app}.`);
  if (change.kind === 'build') return ofBuild(session, change);
  const view = await appView(session.cluster, session.app, '');
  if (view === null || view.removing) return failed('no-app', `${session.app} has been removed.`);
  const found = view.revision < change.revision ? null : await inView(session, view, change);
  if (found !== null) return found;
  return Date.now() < change.atMs + arrivalMs
    ? running('The leader has accepted the change.')
    : failed('unknown', 'The cluster has lost the change, or has forgotten it since. Check the app.');
}

/** Null: the view does not have the change. */
async function inView(
  session: Session,
  view: AppView,
  change: ChangeOf<'update' | 'instances' | 'run'>,
): Promise<Result | null> {
  if (change.kind === 'run') return ofRun(view, change);
  if (change.kind === 'instances') return ofInstances(view, change);
  const update = updateIn(view, change);
  return update && ofUpdate(session, view, update);
}

async function ofUpdate({ cluster, app }: Session, view: AppView, update: UpdateView): Promise<Result> {
  const { release, outcome, steps } = update;
  if (outcome === 'running') return { ...running(steps.at(-1)?.text ?? 'The update begins.'), release };
  const warnings: string[] = [];
  const report = { warn: (text: string) => void warnings.push(text) };
  const judged = await verdictOn({ client: cluster, app, report }, view, update);
  if (judged.kind === 'failed')
    return { ...failed(judged.code, `${judged.verdict}: ${judged.reason}`), release, warnings };
  const text = [`r${release} serves.`, ...judged.missing].join('\n');
  return { ...(judged.missing.length === 0 ? succeeded(text) : failed(partlyCode, text)), release, warnings };
}

function ofInstances(view: AppView, { processes, oldMs, atMs }: ChangeOf<'instances'>): Result {
  const chosen = view.processes.filter(({ name }) => processes.includes(name));
  const open = chosen.filter((each) => !hasSettled(each, ({ since }: InstanceView) => since <= oldMs));
  const text = [
    ...chosen.map(({ name, ready, wanted }) => `${view.name}/${name}: ${ready} of ${wanted} ready`),
    ...open.flatMap((each) => shortfallLines(view.name, each, null)),
    ...(view.stopped ? [`${view.name} is stopped. The change takes effect when it starts.`] : []),
  ].join('\n');
  if (open.length === 0) return succeeded(text);
  const isOver = open.every((each) => isStuck(each, view)) || Date.now() > atMs + settleMs;
  return isOver ? failed(partlyCode, text) : running(text);
}

function ofRun(view: AppView, { token }: ChangeOf<'run'>): Result | null {
  if (isQueued(view, token)) return running('The run waits for its next attempt.');
  const run = view.jobRuns.find((each) => each.token === token);
  if (run === undefined) return null;
  const text = endText(view.name, run);
  if (run.end === null) return running(text);
  return run.outcome === 'done' ? succeeded(text) : failed(run.cause?.code ?? run.outcome, text);
}

async function ofBuild(session: Session, { host, id }: ChangeOf<'build'>): Promise<Result> {
  const { cluster, app } = session;
  const query = { from: Number.MAX_SAFE_INTEGER, brief: true };
  const reply = await ask(cluster, 'GET /v1/builds/:host/:id', { params: { host, id }, query });
  if (!reply.ok) throw new RequestFailure(reply.status, reply.refusal.error ?? `there is no build ${id}`);
  const { exit, error, cause, release, progress } = reply.value;
  let numbered = release === null ? {} : { release };
  if (exit === null) return { ...running(progress?.trim() ?? `Build ${id} on ${host} is under way.`), ...numbered };
  const [warnings, ending]: [string[], string[]] = [[], []];
  const { write } = warningSink(warnings);
  let needsConsent = false;
  let hasUpdateFailed = false;
  // It throws the error that the summary has too.
  await followBuild(
    cluster,
    { host, id },
    {
      write(event, lines, isAside) {
        write(event, lines, isAside);
        if (event.kind === 'unanswered') needsConsent = true;
        if (event.kind === 'failure' || event.kind === 'result') ending.push(...lines);
        if (event.kind !== 'result') return;
        // The summary has no number if the release is unchanged.
        if (typeof event.release === 'number') numbered = { release: event.release };
        hasUpdateFailed = event.outcome === 'failed' || event.outcome === 'superseded';
      },
    },
  ).catch(() => {});
  const text = error ?? ending.join('\n');
  if (exit === exits.fine) return { ...succeeded(text), ...numbered, warnings };
  if (needsConsent) return { ...failed(consentCode, consentText), warnings };
  const view = hasUpdateFailed ? await appView(cluster, app, '') : null;
  const update = view?.updates.find((each) => each.release === numbered.release && each.outcome !== 'done');
  if (view && update) {
    const result = await ofUpdate(session, view, update);
    return { ...result, warnings: [...new Set([...warnings, ...(result.warnings ?? [])])] };
  }
  const code = cause ?? (exit === exits.partly ? partlyCode : exit === exits.usage ? 'invalid' : 'failed');
  return { ...failed(code, text.includes('ECONNREFUSED') ? `${text}\n${reachHint}` : text), ...numbered, warnings };
}
