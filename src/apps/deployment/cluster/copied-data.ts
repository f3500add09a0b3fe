// The requests for a stage that gets data from elsewhere.

import { createHash, randomBytes } from 'node:crypto';
import { copiedAccessText, stageUser } from '../../model/copied-data.ts';
import { stageOf } from '../../model/stages.ts';
import type { ReportEvent } from '../report.ts';
import { type Actor, appView, sendAction } from './requests.ts';

/** Call it before `app` gets data of the app `from`, or of an unknown origin. It does nothing unless `app` is a stage. */
export async function announceCopy(cluster: Actor, app: string, from?: string): Promise<void> {
  if (stageOf(app) === null || from === app) return;
  await sendAction(cluster, app, { action: 'copy-data', ...(from !== undefined && { from }) });
}

/** Says who can open such a stage. If it needs a password, this generates one; the cluster gets only its hash. */
export async function printCopiedAccess(
  cluster: Actor,
  app: string,
  print: (facts: ReportEvent, ...lines: string[]) => void,
): Promise<void> {
  const access = stageOf(app) === null ? undefined : (await appView(cluster, app, ''))?.copiedAccess;
  if (access === undefined) return;
  if (access !== 'closed') return print({ kind: 'access', app, access }, copiedAccessText(app, access));
  const password = randomBytes(16).toString('hex');
  const hash = `{SHA}${createHash('sha1').update(password).digest('base64')}`;
  await sendAction(cluster, app, { action: 'stage-password', hash });
  print(
    { kind: 'access', app, access: 'password', user: stageUser, password },
    `${app} has copied data, so it asks for a password, which is shown only now:  ${stageUser}:${password}`,
    'For other rules, set "basic-auth", "login: team" or "login: off" for the stage in stellwerk.yaml.',
  );
}
