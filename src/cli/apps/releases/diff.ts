import { keptRelease, releaseBefore, releaseIn } from '../../../apps/deployment/cluster/kept-release.ts';
import { appNamed, appsView } from '../../../apps/deployment/cluster/requests.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { patient } from '../../../client/patient.ts';
import type { Session } from '../../remote/session.ts';
import { releaseLines } from '../status-text.ts';
import { differenceLines } from './differences.ts';

/** The agent may have to compare the lists of files of several large images. */
const compareMs = 60_000;

/** Without `b`, compares with the release that serves. Returns the exit code. */
export async function diff(
  { cluster, print }: Session,
  app: string,
  a: number | undefined,
  b: number | undefined,
): Promise<number> {
  const view = appNamed(await appsView(cluster, app), app);
  const to = releaseIn(view, b);
  const start = a === undefined || (b === undefined && a === to.number) ? releaseBefore(view) : a;
  if (start === undefined)
    throw new Error(`no kept release of ${app} has served before r${to.number}. See:  stellwerk releases list ${app}`);
  const from = releaseIn(view, start);
  const [{ changes: compared, isComplete, hasOtherSecrets }, before, after] = await Promise.all([
    call(patient(cluster), 'GET /v1/apps/:app/changes', {
      params: { app },
      query: { from: from.number, to: to.number, full: true },
      timeoutMs: compareMs,
    }),
    keptRelease(cluster, app, from.number),
    keptRelease(cluster, app, to.number),
  ]);
  const changes = differenceLines(before, after, compared);
  const hasSameSecrets = Object.keys(after.secrets).length > 0 && !hasOtherSecrets;
  print(
    { app, from: from.number, to: to.number, changes, isComplete },
    `${app} r${from.number} → r${to.number}`,
    ...releaseLines({ ...view, releases: [from, to] }),
    '',
    ...(changes.length === 0
      ? ['They do not differ.']
      : [...changes, ...(hasSameSecrets ? ['secrets: unchanged'] : [])]),
  );
  return isComplete ? exits.fine : exits.partly;
}
