import { bySeverity, severities } from '../../base/severity.ts';
import type { AlertReceiver } from '../../cantal/alerts/config.ts';
import type { Alert } from './alert.ts';
import type { Delivery } from './ledger.ts';
import { type Silence, silencedUntil } from './silence.ts';

/** What one node knows about alerts. */
export interface NodeAlerts {
  /** Machine id. */
  readonly id: string;
  readonly firing: readonly Alert[];
  /** Ids of all alerts whose condition holds, also if it has not lasted long enough. */
  readonly active: readonly string[];
  /** False: the node has not run all checks since its start. */
  readonly complete: boolean;
  /** Machine ids of the nodes that it considers suspect or dead. */
  readonly away: readonly string[];
}

export interface ClusterAlerts {
  readonly own: NodeAlerts;
  /** The other nodes that have answered. */
  readonly others: readonly NodeAlerts[];
  /** Machine ids of all other nodes. */
  readonly members: readonly string[];
}

export interface Notification {
  readonly status: 'firing' | 'resolved';
  readonly alert: Alert;
}

export interface Situation {
  readonly cluster: ClusterAlerts;
  readonly receiver: Pick<AlertReceiver, 'kind' | 'minSeverity'>;
  /** The deliveries to this receiver. */
  readonly deliveries: readonly Delivery[];
  readonly silences: readonly Silence[];
  readonly nowMs: number;
}

/** Alertmanager expects that firing alerts are repeated. It notifies people only once. */
export const repeatMs = 60_000;

/** Most serious first. Alerts about the cluster are those of this node, as in the list of problems. */
export function firingIn({ own, others }: ClusterAlerts): readonly Alert[] {
  return [...own.firing, ...others.flatMap(({ firing }) => firing.filter(({ origin }) => origin !== null))].sort(
    (a, b) => bySeverity(a, b) || a.since - b.since,
  );
}

/** What a receiver must get now. New alerts come first. */
export function dueNotifications({
  cluster,
  receiver,
  deliveries,
  silences,
  nowMs,
}: Situation): readonly Notification[] {
  const isWanted = (alert: Alert): boolean =>
    severities.indexOf(alert.severity) <= severities.indexOf(receiver.minSeverity) &&
    silencedUntil(silences, alert, nowMs) === null;
  const hasEnded = endTest(cluster);
  const firing = new Map(firingIn(cluster).map((alert) => [alert.id, alert]));
  const known = deliveries.flatMap(({ alert, at }): readonly Notification[] => {
    if (alert === null) return [];
    const message = firing.get(alert.id)?.message ?? alert.message;
    firing.delete(alert.id);
    if (hasEnded(alert)) return [{ status: 'resolved', alert }];
    const repeats = receiver.kind === 'alertmanager' && Math.abs(nowMs - at) >= repeatMs && isWanted(alert);
    return repeats ? [{ status: 'firing', alert: { ...alert, message } }] : [];
  });
  const fresh = [...firing.values()].filter(isWanted).map((alert): Notification => ({ status: 'firing', alert }));
  return [...fresh, ...known];
}

/** A node that is down or starting cannot show that its alerts have ended. One that was removed has none. */
function endTest({ own, others, members }: ClusterAlerts): (alert: Alert) => boolean {
  const nodes = [own, ...others];
  const active = new Set(nodes.flatMap((node) => node.active));
  const uncertain = new Set([own.id, ...members, ...nodes.flatMap(({ away }) => away)]);
  for (const { id, complete } of nodes) if (complete) uncertain.delete(id);
  return ({ id, origin }) => !active.has(id) && !uncertain.has(origin ?? own.id);
}

/** The entries of the ledger after a receiver has accepted notifications. */
export function deliveriesAfter(
  receiver: string,
  sent: readonly Notification[],
  before: readonly Delivery[],
  nowMs: number,
): readonly Delivery[] {
  const times = new Map(before.map(({ id, at }) => [id, at]));
  return sent.map(({ status, alert }) => ({
    receiver,
    id: alert.id,
    alert: status === 'firing' ? alert : null,
    at: Math.max(nowMs, (times.get(alert.id) ?? 0) + 1),
  }));
}
