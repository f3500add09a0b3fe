import { appsStateOf } from '../../apps/model/state.ts';
import { mayWriteOn } from '../../apps/storage/model/writers.ts';
import { convertRoute } from '../../features/access/agent/convert-keys.ts';
import { peopleRoutes } from '../../features/access/agent/people.ts';
import type { Sync } from '../../sync/shell.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { Apps } from '../apps/start.ts';
import { invitationRoutes } from '../invitations/routes.ts';
import type { AgentNode } from '../node/node.ts';
import type { Served } from '../node/served.ts';
import { commonOptionsOf } from '../options/common.ts';
import { drainRoutes } from '../peers/drain.ts';
import { lastWorkOf } from '../removal/last-work.ts';
import { removalRoutes } from '../removal/remove.ts';
import type { OverviewPart } from './overview.ts';

/** The shared records, and the routes that admit and remove hosts and people. */
export function serveMembers(
  node: AgentNode,
  verwalter: Verwalter,
  { lastAnswers }: OverviewPart,
  apps: Pick<Apps, 'absences'>,
  sync: Sync,
): Served {
  const { options, records, keys, cluster, http } = node;
  const { configDir, lithosMaster } = options;
  const nowMs = Date.now;
  const lastWork = lastWorkOf({ lastAnswers, scheduleData: () => verwalter.schedule()?.data ?? null, lithosMaster });
  const state = () => appsStateOf(verwalter.schedule()?.data);
  const signsOf = (host: string) =>
    mayWriteOn(state(), host)
      ? { own: apps.absences().get(host), concluded: state()?.hosts[host]?.silence }
      : undefined;
  const scheduled = () =>
    Object.entries(state()?.hosts ?? {}).flatMap(([hostname, { id }]) => (id === undefined ? [] : { id, hostname }));
  const isTestable = (id: string) =>
    Object.values({ ...state()?.removed, ...state()?.hosts }).some((host) => host.id === id);
  const place = () => {
    const { addr, otherAddrs } = cluster.gossipView().self;
    return { addresses: [addr, ...otherAddrs], isBehindNat: options.advertise !== undefined };
  };
  return {
    routes: [
      records.route,
      ...invitationRoutes({
        records,
        keys,
        peers: cluster,
        http,
        place,
        options: commonOptionsOf(options),
        configDir,
        nowMs,
      }),
      ...peopleRoutes({
        ...options,
        records,
        hasKey: keys.length > 0,
        sync,
        state,
        nowMs,
      }),
      convertRoute({ configDir, records, state, reloadSync: () => sync.reload() }),
      ...drainRoutes({ records, peers: cluster, scheduled, nowMs }),
      ...removalRoutes({ records, cluster, lastWork, scheduled, isTestable, signsOf, nowMs }),
    ],
    onChange: (listener) => records.onChange(listener),
  };
}
