import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isObject } from '../../base/json.ts';
import { keptFilesIn } from '../../base/stored-file.ts';
import { version } from '../../base/version.ts';
import { post } from '../../cantal/sinks/push/post.ts';
import { json, type Route } from '../../http/route.ts';
import type { Stops } from '../daemon.ts';
import type { CantalPart } from '../parts/cantal.ts';
import { type ProblemWatch, type WatchOptions, watchProblems } from '../problems/watch.ts';
import type { RecordStore } from '../records/store.ts';
import { isAlert, redactedAlert } from './alert.ts';
import { openLedger } from './ledger.ts';
import { notifier as createNotifier, type Notifier, type PeerAlerts } from './notifier.ts';
import { requestOf } from './payload.ts';
import { alertRoutes } from './routes.ts';
import { activeSilences } from './silence.ts';

export interface AlertingOptions
  extends Pick<
    WatchOptions,
    'id' | 'hostname' | 'verwalter' | 'treeStatus' | 'sync' | 'apps' | 'backups' | 'datacenters'
  > {
  readonly part: CantalPart;
  readonly records: RecordStore;
  readonly clusterName: string | null;
  readonly storageDir: string | null;
  /** Scan period. */
  readonly intervalMs: number;
}

/** Below the storage folder. */
const storeFolders = ['', 'schedule', 'render', 'history'];
const peerPath = '/v1/peer/alerts';
const peerTimeoutMs = 2_000;
const mostPeerBytes = 16 * 1024 * 1024;
/** Each failure is tried again in the next round. */
const protocol = { headers: { 'content-type': 'application/json' }, retries: () => true };

/** Watches for problems and sends them to the receivers of alerts. */
export function startAlerting(
  { part, records, clusterName, storageDir, intervalMs, ...node }: AlertingOptions,
  { stops, warn }: Stops,
): { readonly problems: ProblemWatch; readonly routes: readonly Route[] } {
  const { cantal, cluster, http, rules } = part;
  const nowMs = Date.now;
  const periodMs = Math.min(5_000, Math.max(1_000, 2.5 * intervalMs));
  const members = () => cluster?.members() ?? [];
  const silences = () => activeSilences(records, nowMs());
  const ledger = openLedger(storageDir === null ? null : join(storageDir, 'alerts.json'), nowMs, warn);
  // All stores have read their files by now, so no more are moved aside.
  const kept = storageDir === null ? [] : storeFolders.flatMap((name) => keptFilesIn(join(storageDir, name)));
  const stopped = new AbortController();

  const problems = watchProblems({
    ...node,
    version,
    cantal,
    cluster,
    receivers: part.receivers,
    stored: () => ({ records: records.facts(), keptFiles: kept.filter(({ path }) => existsSync(path)) }),
    rules,
    alertFailures: () => notifier.failures(),
    silences,
    periodMs,
    nowMs,
    log: warn,
  });
  const notifier: Notifier = createNotifier({
    id: node.id,
    own: problems.alerts,
    members,
    receivers: () => rules.config().receivers,
    silences,
    ledger,
    nowMs,
    ask: (addr) => http.getJson(addr, peerPath, peerTimeoutMs, mostPeerBytes).then(readPeerAlerts, () => null),
    async share(addr, deliveries) {
      // A node that misses them gets them with its next question.
      await http.postJson(addr, peerPath, { deliveries }, peerTimeoutMs, mostPeerBytes).catch(() => {});
    },
    async send(receiver, notifications) {
      const { url, body } = requestOf(receiver, notifications, clusterName, nowMs());
      const target = {
        ...receiver,
        url,
        hasSecretPath: receiver.kind === 'webhook',
        protocol,
        userAgent: `cantal/${version}`,
      };
      return (await post(target, Buffer.from(JSON.stringify(body)), stopped.signal)).reason;
    },
  });
  const timer = setInterval(
    () => notifier.round().catch((error: Error) => warn(`alerts: ${error.stack}`)),
    periodMs,
  ).unref();
  stops.push(() => {
    clearInterval(timer);
    stopped.abort();
    problems.stop();
  });

  const hostnames = () => [node, ...members()].map(({ hostname }) => hostname);
  const forPeers: readonly Route[] = [
    {
      method: 'GET',
      path: peerPath,
      access: 'cluster',
      summary: 'Alerts of this node and what receivers know, for other agents',
      handle: () => json(notifier.state()),
    },
    {
      method: 'POST',
      path: peerPath,
      access: 'cluster',
      summary: 'Notifications that another agent has delivered',
      handle({ body }) {
        void ledger.merge(isObject(body) ? body.deliveries : null);
        return json({});
      },
    },
  ];
  const routes = alertRoutes({ rules, notifier, records, hostnames, nowMs });
  return { problems, routes: cluster === null ? routes : [...routes, ...forPeers] };
}

/** Null: not understood, as the answer of another version. */
function readPeerAlerts(value: unknown): PeerAlerts | null {
  const answer = (value ?? {}) as PeerAlerts;
  const { id, firing, active, away, receivers } = answer;
  if (typeof id !== 'string' || ![firing, active, away, receivers].every(Array.isArray)) return null;
  return { ...answer, firing: firing.filter(isAlert).map(redactedAlert) };
}
