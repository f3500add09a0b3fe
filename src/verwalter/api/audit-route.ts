import { route } from '../../http/implement.ts';
import { json, problem, type Route } from '../../http/route.ts';
import type { AuditLog } from '../log/audit-log.ts';
import { verwalterContract as contract } from './contract.ts';

/** Serves the audit log to admins and to local users. */
export function auditRoute(audit: Pick<AuditLog, 'read' | 'problem'>): Route {
  return route(contract, 'GET /v1/audit', ({ query, grant, principal }) => {
    const mayRead = grant === undefined ? principal === 'loopback' : grant.role === 'admin';
    if (!mayRead) return problem(403, 'only admins and local users may read the audit log');
    return json({ entries: audit.read(query.from, query.limit), problem: audit.problem() });
  });
}
