// Reads the releases that the cluster has kept.

import type { AppView, ReleaseView } from '../../apps/model/api.ts';
import type { Release } from '../../apps/model/release.ts';
import { accepted } from '../../client/agent.ts';
import { clockOf } from '../../client/clock.ts';
import type { Cluster } from '../../client/cluster.ts';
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
