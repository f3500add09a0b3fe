// Gives the databases of an app another password.

import { exits, PartlyDone } from '../../../client/exits.ts';
import { observerOf } from '../../../client/observer.ts';
import type { AppView } from '../../model/api.ts';
import { derivedRelease } from '../../model/release.ts';
import { changedPasswords } from '../../model/secret-release.ts';
import { packRelease } from '../../project/image/pack-release.ts';
import type { Candidate } from '../candidate.ts';
import { send, signerOf } from '../send/send.ts';
import type { Session } from '../session.ts';
import { rollOut } from './follow.ts';

/** Call it before a switch. */
export function warnOfEndedRuns({ report }: Session, { runs }: AppView): void {
  if (runs.length > 0) report.warn(`This ends ${runs.map(({ name }) => name).join(', ')}.`);
}

/**
 * `prepare` runs while the databases of the old release still serve, so they need its passwords first. These differ if
 * a change was stored but not applied. Returns the id of the release that it has added, if any.
 */
export async function alignPasswords({ session, view, old, release }: Candidate): Promise<string | null> {
  const names = old && release.prepare ? changedPasswords(old, release.secrets) : [];
  if (!old || !view?.release || names.length === 0) return null;
  const { app, cluster, report } = session;
  const secrets = { ...old.secrets, ...Object.fromEntries(names.map((name) => [name, release.secrets[name] ?? ''])) };
  const packed = packRelease(derivedRelease({ ...old, secrets }, cluster.user, `secret ${names.join(', ')}`));
  report.note(`r${view.release} has another ${names.join(' and ')}. Its databases get that of the new release first.`);
  warnOfEndedRuns(session, view);
  await send(session, await signerOf(session), packed, []);
  const action = { action: 'switch', release: packed.id, from: view.release } as const;
  const interrupted = `${app} gets the password, but the new release has not been sent. Repeat the command.`;
  if (
    (await observerOf(cluster).inSteps(interrupted, () =>
      rollOut({ client: cluster, app, action, report, wait: true }),
    )) === exits.fine
  )
    return packed.id;
  throw new PartlyDone(`${app} is not ready with that password. See:  stellwerk status ${app}`);
}
