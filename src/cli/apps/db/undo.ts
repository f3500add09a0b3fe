// `stellwerk db upgrade --undo`.

import { titleOf } from '../../../apps/databases/engines.ts';
import { databasesOf } from '../../../apps/databases/of-release.ts';
import { isUpgradeOf, undoNote, upgradeNote, wasUndone } from '../../../apps/databases/upgrade.ts';
import type { Workspace } from '../../../apps/deployment/session.ts';
import { type Session, storedRelease } from '../../../apps/deployment/session.ts';
import type { ReleaseView } from '../../../apps/model/api.ts';
import type { VolumeView } from '../../../apps/storage/model/view.ts';
import { timeText } from '../../../base/time-text.ts';
import { exits, PartlyDone } from '../../../client/exits.ts';
import { canAsk, confirm } from '../../../terminal/ask.ts';
import { inSteps, partlyDoneText } from '../../remote/interrupt.ts';
import { currentProject } from '../../remote/targets.ts';
import { unremove } from '../volume/naming.ts';
import {
  builtSource,
  changeOf,
  quietSession,
  retire,
  type Source,
  switchTo,
  type UpgradeOptions,
  volumeDeadlineMs,
  volumesOnlyOf,
} from './change.ts';
import type { Selected } from './select.ts';

export async function undo(
  workspace: Workspace,
  session: Session,
  from: Selected,
  options: UpgradeOptions,
): Promise<number> {
  const { app, report } = session;
  const kept = await keptSource(session, from);
  const notes = servedReleases(from).map(({ note }) => note);
  const source = kept ?? ((await currentProject()) && (await builtSource(workspace, from, options)));
  if (
    !source ||
    (kept === null && !databasesOf(source.release).some((each) => isUpgradeOf(each, from, !wasUndone(from, notes))))
  )
    throw new Error(
      `no kept release has ${from.title} with an older version. If it was upgraded, write the former version in the project, and run this in its folder`,
    );
  const change = changeOf(session, from, source, undoNote);
  const { to } = change;
  const volumes = await volumesOnlyOf(session, to, from);
  const gone = to.process.volumes.find((name) => !volumes.some((each) => each.name === name && hasData(each)));
  if (gone !== undefined)
    throw new Error(
      `the volume "${gone}" with the data of ${titleOf(to.facts)} is gone. For its backups, see:  stellwerk backups list`,
    );
  const sinceMs =
    kept?.upgradedMs ?? Math.max(0, ...volumes.flatMap(({ snapshots }) => snapshots.map(({ atMs }) => atMs)));
  const loss = `All writes to ${from.title} since the upgrade${sinceMs ? ` at ${timeText(sinceMs)}` : ''} are given up.`;
  report.warn(loss);
  if (!options.yes && canAsk()) await confirm(`Return ${from.title} to ${titleOf(to.facts)}?`);
  await change.send();
  await inSteps(partlyDoneText, async () => {
    for (const { name } of volumes.filter(({ state }) => state !== 'ready'))
      if (
        (await unremove(quietSession(session), name, { ...options, yes: true, deadline: volumeDeadlineMs })) !==
        exits.fine
      )
        throw new PartlyDone(
          `no host has the folder of "${name}". First run:  stellwerk volumes restore ${app}/${name} --at now`,
        );
  });
  const code = await switchTo(change);
  if (code !== exits.fine) return code;
  const lines = await Promise.all((await volumesOnlyOf(session, from, to)).map((volume) => retire(session, volume)));
  report.print({ kind: 'undone', app, name: from.name, givenUpSince: sinceMs || null }, [
    `${from.title} has ${titleOf(to.facts)} again. Write that version in the project before the next deployment.`,
    ...lines.map((line) => `${line}${line.endsWith('.') ? ' It has the writes that were given up.' : ''}`),
  ]);
  return exits.fine;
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
  let nextNote: string | undefined;
  for (const { number, at, state } of servedReleases(from)) {
    const release = await storedRelease(session, number);
    if (
      state === 'served' &&
      databasesOf(release).some((each) => isUpgradeOf(each, from, nextNote === upgradeNote(from)))
    )
      return { release, images: [], upgradedMs };
    [upgradedMs, nextNote] = [at, release.note];
  }
  return null;
}
