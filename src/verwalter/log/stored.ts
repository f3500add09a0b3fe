import * as v from 'valibot';
import { schemaOf } from '../../base/schema.ts';
import type { AuditEntry } from '../../http/access/audit.ts';

/** Stored and served as one JSON line. */
export interface AuditRecord extends AuditEntry {
  /** RFC 3339, UTC. */
  readonly time: string;
  /** Number of earlier rejected, unauthenticated requests that were counted but not written. */
  readonly left_out?: number;
}

export const auditRecordSchema = schemaOf<AuditRecord>()(
  v.object({
    time: v.string(),
    principal: v.nullable(v.string()),
    address: v.string(),
    method: v.string(),
    path: v.string(),
    status: v.number(),
    error: v.nullable(v.string()),
    action: v.nullable(v.string()),
    tookMs: v.number(),
    command: v.exactOptional(v.string()),
    left_out: v.exactOptional(v.number()),
  }),
);
