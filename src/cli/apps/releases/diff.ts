import type { Comparison } from '../../../apps/changes/compare.ts';
import { keptRelease, releaseBefore, releaseIn } from '../../../apps/deployment/cluster/kept-release.ts';
import { appNamed, appsView, patiently } from '../../../apps/deployment/cluster/requests.ts';
import { accepted } from '../../../client/agent.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits } from '../../../client/exits.ts';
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
  const [reply, before, after] = await Promise.all([
    patiently(clockOf(cluster), () =>
      cluster.get(`/v1/apps/${app}/changes?from=${from.number}&to=${to.number}&full`, compareMs),
    ),
    keptRelease(cluster, app, from.number),
    keptRelease(cluster, app, to.number),
  ]);
  const { changes: compared, isComplete, hasOtherSecrets } = accepted(reply) as Comparison;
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
