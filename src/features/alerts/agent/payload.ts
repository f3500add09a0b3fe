import type { AlertReceiver } from '../../../cantal/alerts/config.ts';
import { linkTo } from '../links.ts';
import { type Notification, repeatMs } from './decide.ts';
import { type Context, headline } from './receivers/message.ts';

/** Alertmanager ends an alert after this time without a repetition. A change of the sender takes much less. */
const validMs = 4 * repeatMs;
const alertmanagerPath = '/api/v2/alerts';

/** The HTTP request that carries notifications to a webhook or to Alertmanager. */
export function requestOf(
  { kind, url }: Pick<AlertReceiver, 'kind' | 'url'>,
  notifications: readonly Notification[],
  { cluster, links, nowMs }: Context,
): { readonly url: string; readonly body: unknown } {
  const common = ({ alert }: Notification) => ({
    labels: {
      ...alert.labels,
      alertname: alert.kind,
      alert_id: alert.id,
      severity: alert.severity,
      host: alert.host ?? undefined,
      app: alert.app ?? alert.labels.app,
      cluster: cluster ?? undefined,
    },
    annotations: {
      summary: alert.message,
      description: alert.advice,
      symptoms: alert.symptoms?.join('\n') || undefined,
      output: alert.output?.join('\n') || undefined,
    },
    generatorURL: linkTo(links, alert.page) ?? undefined,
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
  const status = ['firing', 'resolved', 'event'].find((each) => alerts.some((alert) => alert.status === each));
  return { url, body: { status, text: notifications.map(headline).join('\n'), alerts } };
}
