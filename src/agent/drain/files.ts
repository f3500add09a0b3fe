// What a drain does about data that instances have written outside their volumes. The scheduler leaves such instances alone.
import { allApps } from '../../apps/deployment/cluster/requests.ts';
import { spreadAction } from '../../apps/deployment/cluster/spread-action.ts';
import type { AppView } from '../../apps/model/api.ts';
import type { Drain } from './context.ts';
import { hasDataOn } from './model/work.ts';

export function refuseDiscards(host: string, apps: readonly AppView[]): void {
  const names = apps.flatMap(({ name: app, processes }) =>
    processes.flatMap((each) => (hasDataOn(host, each) ? `${app}/${each.name}` : [])),
  );
  if (names.length > 0)
    throw new Error(
      `stopRest would discard what looks like data outside the volumes of ${names.join(', ')}; to consent, add discardFiles`,
    );
}

/** With consent, lets the instances with data leave. Those with a volume leave with its move. Returns the apps after that. */
export async function withoutFiles(
  { cluster, host, discardFiles }: Drain,
  apps: readonly AppView[],
): Promise<readonly AppView[]> {
  const leaving = (discardFiles ? apps : []).flatMap(({ name: app, processes, stopped }) =>
    processes.flatMap((each) =>
      !stopped && hasDataOn(host, each) && each.volumes.length === 0 ? { app, process: each.name } : [],
    ),
  );
  for (const { app, process } of leaving)
    await spreadAction(cluster, app, { action: 'restart', process, host, fresh: true, discardFiles: true });
  return leaving.length === 0 ? apps : allApps(cluster);
}

/** The apps without the processes whose volumes must not move, because their other files would stay behind. */
export function movable({ host, discardFiles }: Drain, apps: readonly AppView[]): readonly AppView[] {
  return apps.map((app) => {
    const held = app.processes.flatMap((each) =>
      !discardFiles && hasDataOn(host, each) ? each.volumes.map(({ name }) => name) : [],
    );
    return {
      ...app,
      processes: app.processes.filter(({ volumes }) => !volumes.some(({ name }) => held.includes(name))),
    };
  });
}
