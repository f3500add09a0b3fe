import { callOrNull } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import type { Release } from '../../model/release.ts';
import type { BuildContext } from '../../project/sources/source.ts';
import { appsView, appView } from '../cluster/requests.ts';
import { type Session, servingRelease } from '../session.ts';

/** What a build must know about the hosts for apps, and about the release that serves. */
export async function hostsForBuild(
  session: Session,
  keepsImages: boolean,
): Promise<Pick<BuildContext, 'hostArchitectures' | 'withoutImageMode' | 'serving'>> {
  const { cluster, app } = session;
  const [view, own] = await Promise.all([appsView(cluster, ''), appView(cluster, app, '')]);
  const { architectures = {}, strict = [] } = view;
  const lacksImageMode = strict.length > 0;
  // A deployment should be able to replace a release that no host can read.
  const serving = await servingRelease(session, own).catch((error: Error) => {
    if (lacksImageMode || keepsImages) throw error;
    return null;
  });
  return {
    hostArchitectures: Object.values(architectures),
    ...(serving && { serving }),
    ...(lacksImageMode && {
      withoutImageMode: { hosts: strict, isInUse: serving !== null && hasImageMode(serving) },
    }),
  };
}

function hasImageMode({ processes, jobs }: Release): boolean {
  return Object.values({ ...processes, ...jobs }).some(({ imageMode }) => imageMode);
}

export async function hasBuilder(cluster: Pick<Cluster, 'get'>): Promise<boolean> {
  const view = await callOrNull(cluster, 'GET /v1/builder');
  return view?.settings?.isEnabled === true && view.hosts.some(({ obstacle }) => obstacle === null);
}
