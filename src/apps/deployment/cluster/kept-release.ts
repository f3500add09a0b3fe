// Reads the releases that the cluster has kept.

import { accepted } from '../../../client/agent.ts';
import { clockOf } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import type { AppView, ReleaseView } from '../../model/api.ts';
import type { Release } from '../../model/release.ts';
import { patiently } from './requests.ts';

/** Without a number, the one that serves. Throws if there is none. */
export function releaseIn({ name, release, releases }: AppView, number: number | null = release): ReleaseView {
  const found = releases.find((each) => each.number === number);
  if (found !== undefined) return found;
  const kept = releases.length === 0 ? '' : `; it has ${releases.map((each) => `r${each.number}`).join(', ')}`;
  throw new Error(`${name} has no release ${number === null ? 'that serves' : `r${number}`}${kept}`);
}

export async function keptRelease(
  cluster: Pick<Cluster, 'get' | 'clock'>,
  app: string,
  number: number,
): Promise<Release> {
  return accepted(
    await patiently(clockOf(cluster), () => cluster.get(`/v1/apps/${app}/releases/${number}`)),
  ) as Release;
}

/** The release that served before the one that serves. After a rollback, it has a higher number. */
export function releaseBefore({
  release,
  releases,
  updates,
}: Pick<AppView, 'release' | 'releases' | 'updates'>): number | undefined {
  const served = releases.filter(({ state }) => state === 'served').map(({ number }) => number);
  const replaced = updates.find((each) => each.release === release && served.includes(each.from ?? 0))?.from;
  return replaced ?? served.find((number) => number < (release ?? 0)) ?? served[0];
}
