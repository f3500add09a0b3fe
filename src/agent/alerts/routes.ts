import { appNamePattern } from '../../apps/model/names.ts';
import { isObject } from '../../base/json.ts';
import { alertNamePattern } from '../../cantal/alerts/config.ts';
import type { RuleRunner } from '../../cantal/alerts/runner.ts';
import { parseHumanDuration } from '../../config/duration.ts';
import { refusalFor } from '../../http/access/rights.ts';
import { failable, type HttpReply, type HttpRequest, json, problem, type Route } from '../../http/route.ts';
import type { RecordStore } from '../records/store.ts';
import { type AlertsAnswer, storedKeyOf, storedNameOf } from './api.ts';
import { firingIn } from './decide.ts';
import type { Notifier, PeerAlerts } from './notifier.ts';
import { originOf } from './receivers/address.ts';
import type { StoredEntry } from './receivers/stored.ts';
import { activeSilences, rebootPhases, silencedUntil, silenceKey } from './silence.ts';

export interface AlertRoutesOptions {
  readonly rules: Pick<RuleRunner, 'config' | 'results'>;
  readonly notifier: Pick<Notifier, 'gather'>;
  readonly stored: () => readonly StoredEntry[];
  /** By file or key: why this node cannot use a receiver. */
  readonly failures: () => ReadonlyMap<string, string>;
  readonly records: Pick<RecordStore, 'all' | 'set'>;
  readonly hostnames: () => readonly string[];
  readonly nowMs: () => number;
}

/** A silence that nobody remembers must end by itself. */
const longestSilenceDays = 30;
const longestReason = 500;

export function alertRoutes(options: AlertRoutesOptions): readonly Route[] {
  return [
    {
      method: 'GET',
      path: '/v1/alerts',
      access: 'read',
      summary: 'Alerts and silences of the cluster; rules and alert receivers of this host',
      handle: async () => json(await alertsAnswer(options)),
    },
    {
      method: 'POST',
      path: '/v1/silence',
      access: 'act',
      byRole: true,
      summary:
        '{"kind"?, "host"?, "app"?, "for": "2h", "reason"?, "reboot"?} → suppresses notifications; {"kind"?, "host"?, "app"?, "undo": true} → ends that',
      handle: failable((request) => changeSilence(options, request)),
    },
  ];
}

/** Another host may serve a receiver of the cluster. */
export function withFailuresOf(
  others: readonly Pick<PeerAlerts, 'failures'>[],
  own: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  const told = others.flatMap(({ failures = {} }) => Object.entries(failures));
  return new Map([...told.filter(([file]) => storedNameOf(file) !== null), ...own]);
}

async function alertsAnswer(options: AlertRoutesOptions): Promise<AlertsAnswer> {
  const { rules, notifier, records, stored, nowMs } = options;
  const cluster = await notifier.gather();
  const firing = firingIn(cluster);
  const failures = withFailuresOf(cluster.others, options.failures());
  const now = nowMs();
  const silences = activeSilences(records, now);
  const results = new Map(rules.results().map((result) => [result.rule.name, result]));
  return {
    now,
    alerts: firing.map((alert) => ({ ...alert, silencedUntil: silencedUntil(silences, alert, now) })),
    silences,
    rules: rules.config().rules.map((rule) => {
      const { matches = [], leftOut = 0, error = null } = results.get(rule.name) ?? {};
      return { ...rule, matches: matches.length + leftOut, error };
    }),
    receivers: [
      ...stored().map(({ name, record: { kind, origin } }) => ({ kind, file: storedKeyOf(name), origin })),
      ...rules.config().receivers.map(({ kind, file, url }) => ({ kind, file, origin: originOf(url) })),
    ].map((receiver) => ({ ...receiver, error: failures.get(receiver.file) ?? null })),
  };
}

async function changeSilence(
  { records, hostnames, nowMs }: AlertRoutesOptions,
  { body, principal, grant }: HttpRequest,
): Promise<HttpReply> {
  const wish = isObject(body) ? body : {};
  const { kind = null, host = null, app: named = null, for: length, reason = '', reboot: mark, undo } = wish;
  if (kind !== null && (typeof kind !== 'string' || !alertNamePattern.test(kind))) {
    return problem(400, 'kind: expected the name of a rule or a kind of problem, such as disk-full');
  }
  if (host !== null && typeof host !== 'string') return problem(400, 'host: expected a host name');
  if (named !== null && (typeof named !== 'string' || !appNamePattern.test(named)))
    return problem(400, 'app: expected the name of an app');
  const refusal = refusalFor(grant, named);
  if (refusal !== null) return problem(403, named === null ? `${refusal}; name the app with --app` : refusal);
  if (kind === null && host === null && named === null) return problem(400, 'name a kind, a host or an app');
  const app = named ?? undefined;
  const key = silenceKey(kind, host, app);
  if (undo === true) {
    const exists = activeSilences(records, nowMs()).some(
      (each) => each.kind === kind && each.host === host && each.app === app,
    );
    if (!exists) return problem(404, 'there is no such silence; "stellwerk alerts" lists them');
    return json({ silence: null, untold: await records.set({ [key]: null }) });
  }
  if (host !== null && !hostnames().includes(host)) {
    return problem(404, `no host is called ${host}; there are ${hostnames().join(', ')}`);
  }
  if (typeof reason !== 'string' || reason.length > longestReason) {
    return problem(400, `reason: expected a text of at most ${longestReason} characters`);
  }
  const reboot = rebootPhases.find((phase) => phase === mark);
  if (reboot !== mark) return problem(400, `reboot: expected ${rebootPhases.join(' or ')}`);
  const duration = parseHumanDuration(typeof length === 'string' ? length : '');
  if ('problem' in duration) return problem(400, `for: ${duration.problem}`);
  if (duration.ms < 1_000 || duration.ms > longestSilenceDays * 86_400_000) {
    return problem(400, `for: a silence lasts from 1 second to ${longestSilenceDays} days`);
  }
  const silence = {
    kind,
    host,
    ...(app !== undefined && { app }),
    until: nowMs() + duration.ms,
    reason,
    by: principal,
    ...(reboot && { reboot }),
  };
  // The stored record always has the field, which tells it from those that need the migration.
  return json({ silence, untold: await records.set({ [key]: { ...silence, reboot: reboot ?? null } }) });
}
