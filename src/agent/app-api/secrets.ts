// The value is sealed first, so nothing else sees it. As for the web UI, this host signs the release.
import { restoreSecrets, seal, sealedIn, storeSecrets } from '../../apps/deployment/build/release-secrets.ts';
import { checkIntent, checkRelease } from '../../apps/deployment/check/check.ts';
import { secretsOf, storedRelease } from '../../apps/deployment/session.ts';
import { warnOfEndedRuns } from '../../apps/deployment/start/passwords.ts';
import { hashOf, withSecrets } from '../../apps/model/secret-release.ts';
import { call } from '../../client/call.ts';
import { RequestFailure } from '../../http/route.ts';
import { update } from './changes.ts';
import type { Change } from './result-id.ts';
import { awaitResult, partlyCode } from './results.ts';
import type { ApiSession } from './session.ts';

/** Longer than any update. */
const followMs = 24 * 3_600_000;

/** Null removes the secret. */
export async function changeSecret(session: ApiSession, name: string, value: string | null): Promise<Change> {
  const { app, cluster } = session;
  const known = await secretsOf(session);
  const [before, sealed] = [sealedIn(known, name), value === null ? null : seal(session, known, value)];
  const changes = new Map([[name, sealed]]);
  const { view } = await checkIntent('secrets', session);
  const kept = view?.removing === false ? view.release : null;
  const old = kept === null ? null : await storedRelease(session, kept);
  const serving = (old && Object.hasOwn(old.secrets, name) && old.secrets[name]) || null;
  if ([sealed, before, serving].every((each) => each === null))
    throw new RequestFailure(404, `${app} has no secret ${name}`);
  const isSame = (other: string | null): boolean => (other && hashOf(other)) === (sealed && hashOf(sealed));
  if (view === null || kept === null || old === null || isSame(serving)) {
    if (!isSame(before)) await storeSecrets(session, changes);
    const isFirst = view === null || view.removing || view.releases.length === 0;
    return { kind: sealed !== null && isFirst ? 'stored' : 'done' };
  }

  const { release } = withSecrets(old, changes, cluster.user);
  const draft = { kind: 'secrets', session, view, old, release, kept, changedSecrets: [name], origin: '' } as const;
  const { over, consent } = await checkRelease(draft);
  const body = { name, sealed };
  const { id, from, switches } = await call(cluster, 'POST /v1/apps/:app/secret-release', { params: { app }, body });
  if (from !== kept) throw new RequestFailure(409, `another deployment of ${app} has come first`, { code: 'conflict' });
  if (switches) warnOfEndedRuns(session, view);
  // Stored first, so that the next deployment has the value even if this agent ends.
  await storeSecrets(session, changes);
  const later = { ...session, cluster: session.patient };
  const putBack = (refusal?: unknown) => restoreSecrets(later, { changes, known, from }, refusal, true);
  const change = await update(
    session,
    switches ? { action: 'switch', release: id, from } : { action: 'deploy', release: id, over, ...consent },
  ).catch(async (error: unknown) => {
    // After a timeout, the leader may still start the update.
    if (!(error instanceof RequestFailure && error.reply.json.code === 'timeout')) await putBack(error);
    throw error;
  });
  // A simultaneous request may have replaced the value, and withdrawn its own before this release was accepted.
  await secretsOf(session)
    .then((now) => (sealedIn(now, name) === sealed ? undefined : storeSecrets(session, changes)))
    .catch(() => {});
  // The change of a database's password has no way back. If this fails, the value stays stored, as after an interrupted command.
  if (!switches)
    awaitResult(later, change, followMs)
      .then(({ state, code }) => (state === 'failed' && code !== partlyCode ? putBack() : undefined))
      .catch(() => {});
  return change;
}
