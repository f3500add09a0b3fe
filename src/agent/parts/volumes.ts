import { appsStateOf } from '../../apps/model/state.ts';
import { volumeRoutes } from '../../apps/volumes/routes.ts';
import { tarStreams } from '../../apps/volumes/tar-streams.ts';
import type { AuditLog } from '../../verwalter/log/audit-log.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { Apps } from '../apps/start.ts';
import type { AgentNode } from './node.ts';
import type { Served } from './served.ts';

/** Lists, snapshots and tar streams of the volumes of all hosts. */
export function serveVolumes(node: AgentNode, verwalter: Verwalter, { keeper, kept }: Apps, log: AuditLog): Served {
  const { cluster: peers, http, keys, connector } = node;
  const state = () => appsStateOf(verwalter.schedule()?.data);
  const tar = tarStreams({ peers, keys, connector, keeper, audit: (entry) => log.note(entry) });
  return {
    routes: volumeRoutes({ peers, http, state, keeper, kept }),
    streams: [tar.stream],
    peerStreams: [tar.peerStream],
  };
}
