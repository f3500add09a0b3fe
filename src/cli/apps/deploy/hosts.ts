import type { Release } from '../../../apps/model/release.ts';
import type { BuildContext } from '../../../apps/project/sources/source.ts';
import { appsView, appView } from '../requests.ts';
import { type Session, storedRelease } from './session.ts';

/** What a build must know about the hosts for apps. */
export async function hostsForBuild(
  session: Session,
): Promise<Pick<BuildContext, 'outdatedHosts' | 'hostArchitectures' | 'withoutImageMode'>> {
  const { cluster, app } = session;
  const { outdated = cluster.targets().slice(0, 1), architectures = {}, strict = [] } = await appsView(cluster, '');
  const known = { outdatedHosts: outdated, hostArchitectures: Object.values(architectures) };
  if (outdated.length + strict.length === 0) return known;
  const serving = (await appView(cluster, app, ''))?.release;
  const isInUse = serving != null && hasImageMode(await storedRelease(session, serving));
  return { ...known, withoutImageMode: { hosts: strict, isInUse } };
}

function hasImageMode({ processes, jobs }: Release): boolean {
  return Object.values({ ...processes, ...jobs }).some(({ imageMode }) => imageMode);
}
