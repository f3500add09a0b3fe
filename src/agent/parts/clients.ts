import { appsStateOf } from '../../apps/model/state.ts';
import type { Audit } from '../../http/access/audit.ts';
import { route } from '../../http/implement.ts';
import { json } from '../../http/route.ts';
import type { AuditLog } from '../../verwalter/log/audit-log.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { Apps } from '../apps/start.ts';
import { forwardStream } from '../forward/stream.ts';
import type { Served } from '../node/served.ts';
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
