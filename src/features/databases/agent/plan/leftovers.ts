// What an upgrade does if the volume of the new version exists.

import { storedRelease } from '../../../../apps/deployment/session.ts';
import type { VolumeView } from '../../../../apps/storage/model/view.ts';
import { switchTo } from '../../upgrade.ts';
import { allowOption } from '../../versions.ts';
import { volumesOnlyOf } from '../change.ts';
import type { Plan } from './plan.ts';

/** The volumes that the upgrade removes first. Throws if one may have data that exists nowhere else. */
export async function leftovers(plan: Plan): Promise<readonly VolumeView[]> {
  const { session, from, to } = plan;
  const { app, report } = session;
  const named = await volumesOnlyOf(session, to.process, from.process);
  const taken = named.filter(({ host }) => host !== null);
  const isLeftover = named.length > 0 && (await wasOnlyImported(plan));
  for (const { name } of isLeftover ? [] : named.filter(({ state }) => state === 'removed'))
    report.warn(
      `A removed volume "${name}" is kept. The upgrade reuses its name, and then only "stellwerk volumes export --at" reaches its files.`,
    );
  for (const { name, obstacle } of taken) {
    const removal = `If nothing in it is needed, run:  stellwerk volumes remove ${app}/${name}`;
    if (!isLeftover)
      throw new Error(
        `the volume "${name}" exists, and may have writes that "${from.process.volumes[0]}" lacks. If it is complete and you prefer it, deploy with ${allowOption}. ${removal}\nNothing was changed.`,
      );
    if (obstacle !== null) throw new Error(`an interrupted upgrade has left the volume "${name}". ${removal}`);
    report.warn(`An interrupted upgrade has left the volume "${name}". It is removed.`);
  }
  return taken;
}

/** Whether the last release with the new volume is that of an upgrade that has never switched. */
async function wasOnlyImported({ session, from, to }: Plan): Promise<boolean> {
  const { releases } = from.view;
  for (const [index, release] of releases.entries()) {
    const { number, state } = release;
    // A release that is no longer kept may have served with it.
    if (number + index !== releases[0]?.number) return false;
    if (state === 'superseded' && switchTo(to, release) === 'upgrade') return true;
    const { processes } = await storedRelease(session, number);
    if (
      processes[to.name]?.volumes.some(
        (name) => to.process.volumes.includes(name) && !from.process.volumes.includes(name),
      )
    )
      return false;
  }
  return false;
}
