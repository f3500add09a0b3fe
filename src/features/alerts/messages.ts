// Alerts as agents exchange them.

import * as v from 'valibot';
import type { Alert } from '../../agent/problems/alert.ts';
import { validItems } from '../../base/lenient.ts';
import { type Parsed, schemaOf, table } from '../../base/schema.ts';
import { severities } from '../../base/severity.ts';

const texts = v.array(v.string());

const alert = schemaOf<Alert>()(
  v.object({
    id: v.string(),
    origin: v.nullable(v.string()),
    kind: v.string(),
    severity: v.fallback(v.picklist(severities), 'error'),
    host: v.nullable(v.string()),
    since: v.pipe(
      v.number(),
      v.check((ms) => !Number.isNaN(new Date(ms).getTime())),
    ),
    app: v.exactOptional(v.nullable(v.string())),
    page: v.exactOptional(v.nullable(v.string())),
    output: v.exactOptional(texts),
    lostHosts: v.exactOptional(texts),
    from: v.exactOptional(v.string()),
    message: v.string(),
    advice: v.string(),
    labels: table(v.string(), v.string()),
    symptoms: v.exactOptional(texts),
  }),
);

export const deliverySchema = v.object({
  receiver: v.string(),
  id: v.string(),
  /** Null: resolved. */
  alert: v.nullable(alert),
  /** Milliseconds since the epoch; greater than that of the delivery it replaces, whatever the clock says. */
  at: v.pipe(v.number(), v.finite()),
});

/** The last notification about one alert that one receiver has accepted. */
export type Delivery = Parsed<typeof deliverySchema>;

const nodeAlerts = v.object({
  /** Machine id. */
  id: v.string(),
  firing: validItems(alert),
  /** Ids of all alerts whose condition holds, also if it has not lasted long enough. */
  active: texts,
  /** False: the node has not run all checks since its start. */
  complete: v.boolean(),
  /** Machine ids of the nodes that it considers suspect or dead. */
  away: texts,
});

/** What one node knows about alerts. */
export type NodeAlerts = Parsed<typeof nodeAlerts>;

export const peerAlertsSchema = v.object({
  ...nodeAlerts.entries,
  /** Ids of the receivers that it offers to serve. */
  receivers: texts,
  deliveries: validItems(deliverySchema),
  /** By file or key: why its last request to a receiver failed. */
  failures: table(v.string(), v.string()),
});

export type PeerAlerts = Parsed<typeof peerAlertsSchema>;
