import type { AlertReceiver } from '../../cantal/alerts/config.ts';
import { type Notification, repeatMs } from './decide.ts';

/** Alertmanager ends an alert after this time without a repetition. A change of the sender takes much less. */
const validMs = 4 * repeatMs;
const alertmanagerPath = '/api/v2/alerts';

/** The HTTP request that carries notifications to a receiver. */
export function requestOf(
  { kind, url }: Pick<AlertReceiver, 'kind' | 'url'>,
  notifications: readonly Notification[],
  cluster: string | null,
  nowMs: number,
): { readonly url: string; readonly body: unknown } {
  const common = ({ alert }: Notification) => ({
    labels: {
      ...alert.labels,
      alertname: alert.kind,
      alert_id: alert.id,
      severity: alert.severity,
      host: alert.host ?? undefined,
      cluster: cluster ?? undefined,
    },
    annotations: { summary: alert.message, description: alert.advice },
    // Alertmanager refuses a start after the end, and the clock of the other host may be ahead.
    startsAt: new Date(Math.min(alert.since, nowMs)).toISOString(),
  });
  if (kind === 'alertmanager') {
    const endOf = ({ status }: Notification): string =>
      new Date(status === 'firing' ? nowMs + validMs : nowMs).toISOString();
    return {
      url: url.includes(alertmanagerPath) ? url : url.replace(/\/?$/, alertmanagerPath),
      body: notifications.map((each) => ({ ...common(each), endsAt: endOf(each) })),
    };
  }
  const alerts = notifications.map((each) => ({
    status: each.status,
    fingerprint: each.alert.id,
    ...common(each),
    endsAt: each.status === 'firing' ? null : new Date(nowMs).toISOString(),
  }));
  const status = alerts.some((each) => each.status === 'firing') ? 'firing' : 'resolved';
  return { url, body: { status, text: notifications.map(lineOf).join('\n'), alerts } };
}

function lineOf({ status, alert: { severity, host, message } }: Notification): string {
  return `[${status === 'firing' ? severity : status}] ${host === null ? '' : `${host}: `}${message}`;
}
