// `deploy --data-from`. The copies are only snapshots until the scheduler accepts the release together with them.

import { formatBytes } from '../../../base/quantities.ts';
import { timeText } from '../../../base/time-text.ts';
import { otherVersionRefusal, otherVersions } from '../../databases/other-versions.ts';
import type { PlanAnswer } from '../../model/api.ts';
import type { Release } from '../../model/release.ts';
import type { StageWishes } from '../../model/stages.ts';
import type { VolumeView } from '../../storage/model/view.ts';
import { copy } from '../../storage/tar/client.ts';
import type { Checked } from '../candidate.ts';
import { titleOf, volumesOn } from '../cluster/volumes.ts';
import type { Session } from '../session.ts';

function usersOf({ processes, jobs }: Release) {
  return Object.entries({ ...processes, ...jobs }).map(([name, { volumes = [] }]) => ({ name, volumes }));
}

/** The volumes of `source` that the stage lacks. It tells the user about the others. */
export async function missingData(session: Session, source: string, release: Release): Promise<readonly VolumeView[]> {
  const { app, cluster, report } = session;
  const [theirs, own] = await Promise.all([volumesOn(cluster, source), volumesOn(cluster, app)]);
  const names = [...new Set(usersOf(release).flatMap(({ volumes }) => volumes))];
  const kept = names.filter((name) => own.volumes.some((each) => each.name === name && each.host !== null));
  if (kept.length > 0)
    report.note(
      `${app} keeps the data that it has in: ${kept.join(', ')}. For new data from ${source}, first run:  stellwerk apps remove ${app} --volumes`,
    );
  const offered = theirs.volumes.filter(({ state }) => ['ready', 'changing', 'lost'].includes(state));
  const found = offered.filter(({ name }) => names.includes(name) && !kept.includes(name));
  const empty = names.filter((name) => !kept.includes(name) && !found.some((each) => each.name === name));
  const offeredNames = offered.map(({ name }) => name);
  const wanted = otherVersions(release, offeredNames).some(({ database }) =>
    empty.includes(database.process.volumes[0] ?? ''),
  );
  const refusal =
    wanted && !session.options.allowVersionChange ? otherVersionRefusal(source, release, offeredNames) : null;
  if (refusal !== null) throw new Error(`--data-from: ${refusal}`);
  if (found.length + kept.length === 0)
    throw new Error(
      `--data-from: the volumes of ${source} (${offeredNames.join(', ') || 'none'}) are not those of the stage (${names.join(', ') || 'none'})`,
    );
  for (const name of empty) report.warn(`${source} has no volume "${name}", so it starts without data.`);
  for (const volume of found) {
    if (volume.state !== 'ready')
      throw new Error(`--data-from: ${titleOf(volume)} is ${volume.state}; see:  stellwerk status ${source}`);
    if (volume.obstacle !== null)
      throw new Error(`--data-from: ${titleOf(volume)} has no snapshots on ${volume.host}: ${volume.obstacle}`);
  }
  return found;
}

/** The host on which the plan runs the volume, or one that is connected to it. Undefined: only jobs use these. */
export function plannedHost(release: Release, { processes }: PlanAnswer, volume: string): string | undefined {
  const group = new Set([volume]);
  for (const member of group) {
    for (const { name, volumes } of usersOf(release).filter((each) => each.volumes.includes(member))) {
      const [host] = Object.keys(processes.find((each) => each.name === name)?.hosts ?? {});
      if (host !== undefined) return host;
      for (const other of volumes) group.add(other);
    }
  }
  return undefined;
}

export async function copyData({ session, seeds: volumes = [], release, plan }: Checked): Promise<StageWishes['data']> {
  const { app, cluster, report } = session;
  const source = volumes[0]?.app ?? '';
  const bytes = new Map<string, number>();
  const total = (): string => formatBytes([...bytes.values()].reduce((sum, each) => sum + each, 0));
  const stop = new AbortController();
  // All at once, so that their snapshots are from about the same time.
  const copies = await Promise.all(
    volumes.map(async ({ name, host: fromHost }) => {
      const host = plannedHost(release, plan, name) ?? volumes[0]?.host ?? '';
      const query = { host, from: source, fromHost: fromHost ?? '' };
      const { snapshot, atMs } = await copy(cluster, `${app}/${name}`, query, stop.signal, (copied) => {
        bytes.set(name, copied);
        report.progress('data', `${total()} from ${source}`);
      });
      return { name, host, snapshot: snapshot ?? '', atMs };
    }),
  ).catch((error: Error) => {
    stop.abort();
    throw new Error(`--data-from: ${error.message}\nThe release was not deployed.`);
  });
  const lines = copies.map(
    ({ name, host, atMs }) =>
      `${source}/${name} as of ${timeText(atMs)}, ${formatBytes(bytes.get(name) ?? 0)} to ${host}`,
  );
  if (lines.length > 0) report.step('data', lines.join('\n'));
  return Object.fromEntries(copies.map(({ name, host, snapshot }) => [name, { host, snapshot }]));
}
