import { type Silence, silencedUntil } from '../../../agent/problems/silence.ts';
import type { RecordStore } from '../../../agent/records/store.ts';
import { originOf } from '../../../base/url-origin.ts';
import type { RuleRunner } from '../../../cantal/alerts/runner.ts';
import { refusalFor } from '../../../http/access/rights.ts';
import { type ReplyOf, type RequestTo, route } from '../../../http/implement.ts';
import { json, problem, type Route } from '../../../http/route.ts';
import type { AlertsAnswer } from '../api.ts';
import { alertsContract as contract } from '../contract.ts';
import type { PeerAlerts } from '../messages.ts';
import { storedKeyOf, storedNameOf } from '../model/receiver-names.ts';
import { activeSilences, silenceChange } from '../records.ts';
import { firingIn } from './decide.ts';
import type { Notifier } from './notifier.ts';
import type { StoredEntry } from './receivers/of-records.ts';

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

export function alertRoutes(options: AlertRoutesOptions): readonly Route[] {
  return [
    route(contract, 'GET /v1/alerts', async () => json(await alertsAnswer(options))),
    route(contract, 'POST /v1/silence', (request) => changeSilence(options, request)),
  ];
}

/** Another host may serve a receiver of the cluster. */
export function withFailuresOf(
  others: readonly Pick<PeerAlerts, 'failures'>[],
  own: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  const told = others.flatMap(({ failures }) => Object.entries(failures));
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
  { body, principal, grant }: RequestTo<typeof contract, 'POST /v1/silence'>,
): Promise<ReplyOf<typeof contract, 'POST /v1/silence'>> {
  const { kind, host, app } = body;
  const refusal = refusalFor(grant, app);
  if (refusal !== null) return problem(403, app === null ? `${refusal}; name the app with --app` : refusal);
  if (kind === null && host === null && app === null) return problem(400, 'name a kind, a host or an app');
  const scope = { kind, host, ...(app !== null && { app }) };
  if (body.undo === true) {
    const exists = activeSilences(records, nowMs()).some(
      (each) => each.kind === kind && each.host === host && each.app === scope.app,
    );
    if (!exists) return problem(404, 'there is no such silence; "stellwerk alerts" lists them');
    return json({ silence: null, untold: await records.set(silenceChange(scope, null)) });
  }
  if (host !== null && !hostnames().includes(host)) {
    return problem(404, `no host is called ${host}; there are ${hostnames().join(', ')}`);
  }
  const { reason, reboot } = body;
  const silence: Silence = { ...scope, until: nowMs() + body.for, reason, by: principal, ...(reboot && { reboot }) };
  return json({ silence, untold: await records.set(silenceChange(scope, silence)) });
}
