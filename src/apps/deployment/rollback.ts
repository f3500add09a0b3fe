// Returns an app to an earlier release.

import { randomUUID } from 'node:crypto';
import { agoText } from '../../base/durations.ts';
import { timeText } from '../../base/time-text.ts';
import { exits } from '../../client/exits.ts';
import type { AppAction, KeptPlan, KeptWish } from '../model/api.ts';
import { endedRunsLines } from '../storage/model/restore-effects.ts';
import type { RollbackPoint } from '../storage/model/view.ts';
import { storeSecrets } from './build/release-secrets.ts';
import { candidateFindings, intentFindings } from './check/checks.ts';
import { type CheckVerdict, decide, requireConsent } from './check/decide.ts';
import { findings } from './check/finding.ts';
import { keptPlanOf } from './cluster/kept-release.ts';
import { appView } from './cluster/requests.ts';
import type { Session } from './session.ts';
import { readableRelease, secretsOf } from './session.ts';
import { rollOut } from './start/follow.ts';
import { hintAtData } from './start/start.ts';

/** Without `to`, the cluster chooses the release. Returns the exit code. */
export async function rollBack(session: Session, to: number | undefined, withSecrets = false): Promise<number> {
  const { plan, question, consent } = await checkRollback(session, { to, withSecrets });
  await requireConsent(session, question);
  // The checks have judged this release, and not the one that a later deployment makes the previous one.
  const target = plan?.to ?? to;
  const code = await startRollback(session, plan, {
    ...(target !== undefined && { to: target }),
    withSecrets,
    ...consent,
  });
  if (code === exits.fine) await hintAtData(session.cluster, session.app, session.report);
  return code;
}

/** Also returns the volumes to their snapshots. */
export async function rollBackWithData(
  session: Session,
  { release, atMs, volumes }: RollbackPoint,
  withSecrets = false,
): Promise<number> {
  const { app, cluster, report } = session;
  const wish = { to: release, withData: true, withSecrets };
  const { plan, consent } = await checkRollback(session, wish);
  report.print({ kind: 'data', app, release, atMs, volumes }, [
    `The files of ${volumes.map((name) => `${app}/${name}`).join(', ')} return to ${timeText(atMs)} (${agoText(atMs, Date.now())}), when r${release} was replaced.`,
    'Their processes stop for a moment. The present files are kept as a snapshot for a week.',
  ]);
  for (const line of endedRunsLines(await appView(cluster, app), volumes)) report.warn(line);
  await requireConsent(session, 'Roll back with the data?');
  return startRollback(session, plan, { ...wish, ...consent, token: randomUUID() });
}

/** A rollback is urgent, so a release that is unreadable or damaged only limits its checks. */
export async function checkRollback(
  session: Session,
  wish: KeptWish,
): Promise<CheckVerdict & { readonly plan: KeptPlan | null }> {
  const view = await appView(session.cluster, session.app, '');
  const intent = { kind: 'rollback', session, view, kept: wish.to } as const;
  const [found, old, plan] = await Promise.all([
    intentFindings(intent),
    readableRelease(session, view),
    keptPlanOf(session.cluster, session.app, wish),
  ]);
  const ofRelease = plan
    ? await candidateFindings({ ...intent, kept: plan.to, old, release: plan.release, keptPlan: plan }).catch(() =>
        findings('doubt', 'release-outdated', plan.doubts),
      )
    : [];
  return { ...decide(session, [...found, ...ofRelease], { question: 'Roll back anyway?' }), plan };
}

type Wish = Omit<Extract<AppAction, { readonly action: 'rollback' }>, 'action'>;

async function startRollback(session: Session, plan: KeptPlan | null, wish: Wish): Promise<number> {
  const { app, cluster, report, options } = session;
  const action = { action: 'rollback', careful: !options.yes, ...wish } as const;
  const code = await rollOut({ client: cluster, app, report, wait: true, action });
  if (plan && wish.withSecrets && code !== exits.notFine) {
    // The next deployment must not bring the rejected values back.
    const known = await secretsOf(session);
    const former = Object.entries(plan.release.secrets).filter(
      ([name, sealed]) => known.secrets[name]?.sealed !== sealed,
    );
    await storeSecrets(session, new Map(former));
  }
  return code;
}
