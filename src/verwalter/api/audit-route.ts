import { json, problem, type Route } from '../../http/route.ts';
import type { AuditLog } from '../log/audit-log.ts';

const defaultLimit = 200;
const maxLimit = 10_000;

/** Serves the audit log to admins and to local users. */
export function auditRoute(audit: Pick<AuditLog, 'read' | 'problem'>): Route {
  return {
    method: 'GET',
    path: '/v1/audit',
    access: 'read',
    unshared: true,
    summary: 'who changed what on this host: ?from=MS&limit=N; remote clients need an admin token',
    handle({ query, grant, principal }) {
      const mayRead = grant === undefined ? principal === 'loopback' : grant.role === 'admin';
      if (!mayRead) return problem(403, 'only admins and local users may read the audit log');
      const from = Number(query.get('from') ?? 0);
      const limit = Number(query.get('limit') ?? defaultLimit);
      if (!Number.isFinite(from)) return problem(400, 'from: a time in milliseconds since 1970');
      if (!Number.isInteger(limit) || limit < 1 || limit > maxLimit) {
        return problem(400, `limit: a whole number from 1 to ${maxLimit}`);
      }
      return json({ entries: audit.read(from, limit), problem: audit.problem() });
    },
  };
}
