// Returns an app to an earlier release.

import { randomUUID } from 'node:crypto';
import { agoText } from '../../base/durations.ts';
import { errorText } from '../../base/error-text.ts';
import { timeText } from '../../base/time-text.ts';
import { accepted } from '../../client/agent.ts';
import { lackIn } from '../../client/capabilities.ts';
import { clockOf } from '../../client/clock.ts';
import { AgentUnreachable, exits } from '../../client/exits.ts';
import { withDatabaseOf } from '../databases/upgrade.ts';
import type { AppAction, AppView, RollbackRelease } from '../model/api.ts';
import { endedRunsLines } from '../storage/model/restore-effects.ts';
import type { Landmark } from '../storage/model/view.ts';
import { candidateFindings, intentFindings } from './check/checks.ts';
import type { CheckVerdict } from './check/decide.ts';
import { decide, requireConsent } from './check/decide.ts';
import { outdatedSecrets } from './check/secrets.ts';
import { releaseBefore } from './cluster/kept-release.ts';
import { appView, fetchedOrNull, patiently } from './cluster/requests.ts';
import type { Session } from './session.ts';
import { readableRelease, storedRelease } from './session.ts';
import { rollOut } from './start/follow.ts';
import { hintAtData } from './start/start.ts';

/** Without `to`, the scheduler chooses the release. Returns the exit code. */
export async function rollBack(session: Session, to: number | undefined): Promise<number> {
  const { databases, ...kept } = await keepDatabases(session, to);
  await requireConsent(session, (await checkRollback(session, to, databases)).question);
  const code = await startRollback(session, { ...(to !== undefined && { to }), ...kept });
  if (code === exits.fine) await hintAtData(session.cluster, session.app, session.report);
  return code;
}

/** A rollback is urgent, so it continues without this. */
async function keepDatabases({ app, cluster, report }: Session, to: number | undefined): Promise<RollbackRelease> {
  try {
    const ask = () => cluster.post(`/v1/apps/${app}/rollback-release`, { to }, { timeoutMs: 60_000 });
    const reply = await patiently(clockOf(cluster), ask);
    // The action itself reports a missing right.
    if (lackIn(reply, 'database-releases') !== null || [401, 403].includes(reply.status)) return {};
    const kept = accepted(reply) as RollbackRelease;
    if (kept.release !== undefined)
      report.note(`The databases stay as they are, so the code of r${kept.to} gets a new release.`);
    return kept;
  } catch (error) {
    if (error instanceof AgentUnreachable) throw error;
    report.warn(`The databases cannot be kept: ${errorText(error)}`);
    return {};
  }
}

/** Also returns the volumes to their snapshots. */
export async function rollBackWithData(session: Session, { release, atMs, volumes }: Landmark): Promise<number> {
  const { app, cluster, report } = session;
  await checkRollback(session, release);
  report.print({ kind: 'data', app, release, atMs, volumes }, [
    `The files of ${volumes.map((name) => `${app}/${name}`).join(', ')} return to ${timeText(atMs)} (${agoText(atMs, Date.now())}), when r${release} was replaced.`,
    'Their processes stop for a moment. The present files are kept as a snapshot for a week.',
  ]);
  for (const line of endedRunsLines(await appView(cluster, app), volumes)) report.warn(line);
  await requireConsent(session, 'Roll back with the data?');
  return startRollback(session, { to: release, withData: true, token: randomUUID() });
}

/** A rollback is urgent, so a release that is unreadable or damaged only limits its checks. */
async function checkRollback(
  session: Session,
  to: number | undefined,
  databases: readonly string[] = [],
): Promise<CheckVerdict> {
  const view = await appView(session.cluster, session.app, '');
  const intent = { kind: 'rollback', session, view, kept: to } as const;
  const kept = to ?? (view === null ? undefined : expectedTarget(view));
  const [found, old, stored] = await Promise.all([
    intentFindings(intent),
    readableRelease(session, view),
    kept === undefined ? null : storedRelease(session, kept).catch(() => null),
  ]);
  const release = stored && old ? databases.reduce((each, name) => withDatabaseOf(each, old, name), stored) : stored;
  const ofRelease = release === null ? [] : await candidateFindings({ ...intent, kept, old, release }).catch(() => []);
  return decide(session, [...found, ...ofRelease], { question: 'Roll back anyway?' });
}

/** During an update, the scheduler undoes that update, or takes the request as a repetition. */
function expectedTarget(view: AppView): number | undefined {
  const [update] = view.updates;
  if (update?.outcome !== 'running') return view.previous ?? releaseBefore(view);
  return update.isRollback ? update.release : update.from;
}

type Wish = Omit<Extract<AppAction, { readonly action: 'rollback' }>, 'action'>;

async function startRollback(session: Session, wish: Wish): Promise<number> {
  const { app, cluster, report, options } = session;
  const action = { action: 'rollback', careful: !options.yes, ...wish } as const;
  const codeOf = wish.release === undefined ? undefined : wish.to;
  const code = await rollOut({ client: cluster, app, report, wait: true, action, codeOf });
  // Afterwards, because the advice concerns the release that serves.
  const view = code === exits.notFine ? null : await fetchedOrNull<AppView>(cluster, `/v1/apps/${app}`);
  decide(session, await outdatedSecrets({ session, view }));
  return code;
}
