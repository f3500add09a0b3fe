import { join } from 'node:path';
import { publicationOf } from '../../apps/model/published-ui.ts';
import { appsStateOf } from '../../apps/model/state.ts';
import { keyFileOf } from '../../apps/setup/keys.ts';
import { doubtedAtBoot } from '../../features/access/agent/boot-doubt.ts';
import type { OutageWatch } from '../../features/access/model/outage.ts';
import { startSessions } from '../../features/access/sessions/start.ts';
import { peopleOf } from '../../features/access/token-holders.ts';
import type { Audit } from '../../http/access/audit.ts';
import { route } from '../../http/implement.ts';
import { json } from '../../http/route.ts';
import type { AuditLog } from '../../verwalter/log/audit-log.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { Apps } from '../apps/start.ts';
import { bootWaitOf } from '../containers/boot-wait.ts';
import type { Stops } from '../daemon.ts';
import { forwardStream } from '../forward/stream.ts';
import type { MoreToServe } from '../node/cantal/options.ts';
import type { AgentNode } from '../node/node.ts';
import type { Served } from '../node/served.ts';
import { treeOf } from '../tree.ts';
import { uiContract } from './contract.ts';

/** What `stellwerk apps forward` and `stellwerk ui` need. */
export function serveClients(verwalter: Verwalter, apps: Apps, log: AuditLog): Served {
  const audit: Audit = (entry) => log.note(entry);
  const forward = forwardStream({
    state: () => appsStateOf(verwalter.schedule()?.data),
    hasDoors: () => apps.settings() !== null,
    audit,
  });
  const routes = [
    route(uiContract, 'POST /v1/ui', ({ principal, grant, remoteAddress: address, method, path }) => {
      // The server audits no route that needs only the right to read.
      audit({ principal, address, method, path, status: 200, error: null, action: null, tookMs: 0 });
      return json({ name: principal, role: grant?.role ?? 'view' });
    }),
    route(uiContract, 'GET /v1/ui', () => json({ published: apps.ui() })),
  ];
  return { routes, streams: [forward] };
}

/** The tokens and the sessions of the people of the cluster. */
export function servePeople(
  { options, records, keys, cluster: peers, http }: AgentNode,
  {
    verwalter,
    apps,
    audit,
    outages,
  }: { readonly verwalter: Verwalter; readonly apps: Apps; readonly audit: AuditLog; readonly outages: OutageWatch },
  { stops, warn }: Stops,
): Required<Pick<MoreToServe, 'people' | 'startSessions'>> {
  const people = doubtedAtBoot(peopleOf(records, keys), records, bootWaitOf(options.lithosMaster), { stops });
  const tree = treeOf(options.lithosMaster);
  return {
    people,
    startSessions: (tokens) =>
      startSessions({
        ...{ records, keys, peers, http, tokens, warn },
        people: people.now,
        ui: apps.ui,
        sites: apps.sites,
        connections: {
          file: join(options.storageDir, 'app-connections.json'),
          sweep: async (ended, kept) => tree.client().sweepConnections({ ended, kept }),
        },
        provider: { records, outages, keyFile: keyFileOf(options.configDir, 'secrets') },
        publication: () => publicationOf(appsStateOf(verwalter.schedule()?.data)),
        onSchedule: verwalter.onChange,
        audit: (entry) => audit.note(entry),
        nowMs: Date.now,
      }),
  };
}
