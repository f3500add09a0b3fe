// Finds the version and the data to which `stellwerk db upgrade --undo` returns.

import { type Session, storedRelease } from '../../../../apps/deployment/session.ts';
import type { ReleaseView } from '../../../../apps/model/api.ts';
import type { VolumeView } from '../../../../apps/storage/model/view.ts';
import { timeText } from '../../../../base/time-text.ts';
import { titleOf } from '../../engines.ts';
import { databasesOf } from '../../of-release.ts';
import { isUpgradeOf, switchTo, wasUndone } from '../../upgrade.ts';
import { type Change, volumesOnlyOf } from '../change.ts';
import type { Selected } from '../select.ts';
import type { Undo } from '../undo.ts';
import { type Plan, planOf, type Source } from './plan.ts';

/** It calls `build` if no kept release has that version. Null: there is no project. */
export async function planUndo(
  session: Session,
  from: Selected,
  build: () => Promise<Source | null>,
): Promise<readonly [Plan, Omit<Undo, keyof Change>]> {
  const kept = await keptSource(session, from);
  const seemsUpgraded = !wasUndone(from, servedReleases(from));
  const source = kept ?? (await build());
  if (!source || (kept === null && !databasesOf(source.release).some((each) => isUpgradeOf(each, from, seemsUpgraded))))
    throw new Error(
      `no kept release has ${from.title} with an older version. If it was upgraded, write the former version in the project, and run this in its folder`,
    );
  const plan = planOf(session, from, source, 'undo');
  const { to } = plan;
  const volumes = await volumesOnlyOf(session, to.process, from.process);
  const gone = to.process.volumes.find((name) => !volumes.some((each) => each.name === name && hasData(each)));
  if (gone !== undefined)
    throw new Error(
      `the volume "${gone}" with the data of ${titleOf(to.facts)} is gone. For its backups, see:  stellwerk backups list`,
    );
  const sinceMs =
    kept?.upgradedMs ?? Math.max(0, ...volumes.flatMap(({ snapshots }) => snapshots.map(({ atMs }) => atMs)));
  const loss = `All writes to ${from.title} since the upgrade${sinceMs ? ` at ${timeText(sinceMs)}` : ''} are given up.`;
  session.report.warn(loss);
  const removed = volumes.flatMap(({ name, state }) => (state === 'removed' ? name : []));
  return [plan, { removed, sinceMs: Math.round(sinceMs) }];
}

function hasData({ state, host }: VolumeView): boolean {
  return state === 'removed' || host !== null;
}

function servedReleases({ view }: Selected): readonly ReleaseView[] {
  return view.releases.filter(({ state }) => state === 'serving' || state === 'served');
}

/** The last release that has served with the older version. */
async function keptSource(
  session: Session,
  from: Selected,
): Promise<(Source & { readonly upgradedMs: number }) | null> {
  let upgradedMs = 0;
  let isNextUpgrade = false;
  for (const { number, at, state } of servedReleases(from)) {
    const release = await storedRelease(session, number);
    if (state === 'served' && databasesOf(release).some((each) => isUpgradeOf(each, from, isNextUpgrade)))
      return { release, images: [], upgradedMs };
    [upgradedMs, isNextUpgrade] = [at, switchTo(from, release) === 'upgrade'];
  }
  return null;
}
