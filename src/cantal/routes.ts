import { hostname } from 'node:os';
import { type ReplyOf, route } from '../http/implement.ts';
import { type HttpRequest, json, problem, type Reply, type Route } from '../http/route.ts';
import { type ProcessRow, readPss, readSockets } from '../native/scanner.ts';
import type { MetricsAnswer, ProcessJson } from './api.ts';
import { cantalContract as contract } from './contract.ts';
import { exporter } from './exporter.ts';
import { nodeExporterRoute } from './node-exporter/routes.ts';
import { type Budget, type CostLimit, costLimit, tooMuchAsked } from './query/cost.ts';
import { datasetsToCbor, keyToCbor, valueToCbor } from './query/dataset-cbor.ts';
import { maxSamplesPerQuery } from './query/extract.ts';
import { compileRegex } from './query/regex.ts';
import type { Remote } from './remote/remote.ts';
import { remoteRoutes } from './remote/routes.ts';
import type { Answer, Cantal } from './shell.ts';
import { socketTable } from './sockets.ts';
import { topRoutes } from './top/routes.ts';

/** Limit of metrics in a reply of /v1/metrics. `pattern` selects metrics. */
const maxMetrics = 20_000;
/** USER_HZ, see usage.ts. */
const msPerTick = 10;

/** The node to which the data belongs. */
export interface NodeName {
  /** 32 hex digits. */
  readonly id: string;
  readonly hostname: string;
  readonly name: string;
  /** Null: the node is in no cluster. */
  readonly cluster: string | null;
}

/** The HTTP routes of cantal. `remote` null: the node is in no cluster and answers only for itself. */
export function cantalRoutes(
  cantal: Cantal,
  remote: Remote | null,
  node: NodeName | null = null,
  cost: CostLimit = costLimit(),
): readonly Route[] {
  const members = () => remote?.members() ?? [];
  const ask = exporter(cantal, cost);
  // Cached, because it never changes.
  let bootTime: number | null = null;

  const health = () => (cantal.healthy() ? json({ ok: true }) : json({ ok: false, error: 'scans have stopped' }, 503));

  return [
    route(contract, 'GET /status', () => {
      const all = members();
      const stale = all.filter(({ liveness }) => liveness !== 'alive').length;
      const named =
        node === null ? {} : { id: node.id, hostname: node.hostname, name: node.name, cluster_name: node.cluster };
      const labels = remote?.labels ?? {};
      return json({ ...cantal.status(), ...named, labels, num_peers: all.length, num_stale: stale });
    }),
    route(contract, 'GET /health', health),
    route(contract, 'GET /v1/health', health),
    route(contract, 'GET /ready', () =>
      cantal.status().scan_time === 0 ? json({ ok: false, error: 'no scan has ended yet' }, 503) : health(),
    ),
    route(contract, 'GET /all_processes', (request) => {
      if (isForJson(request)) {
        bootTime ??= cantal.status().boot_time;
        return ask(request, { what: 'processes', head: `{"boot_time":${bootTime},` });
      }
      const { boot_time, scan_time } = cantal.status();
      return json({ boot_time, timestamp: scan_time, all: cantal.processes().map(processJson) });
    }),
    route(contract, 'GET /all_sockets', async () => json(socketTable(await readSockets()))),
    route(contract, 'GET /v1/pss', async ({ query: { pid } }) => {
      try {
        return json({ pid, ...(await readPss(pid)) });
      } catch (error) {
        // The process has ended or belongs to another user; the text says which.
        return problem(404, (error as Error).message);
      }
    }),
    route(contract, 'GET /all_metrics', (request) => {
      if (isForJson(request)) return ask(request, { what: 'lists' });
      const all = cantal.metrics(() => true);
      return {
        status: 200,
        json: { metrics: all.map(({ labels, timestamp, value }) => [labels, timestamp, value] as const) },
        cbor: () => ({
          metrics: all.map(({ labels, timestamp, value }) => [keyToCbor(labels), timestamp, valueToCbor(value)]),
        }),
      };
    }),
    route(contract, 'GET /v1/metrics', (request) => {
      const { pattern = '' } = request.query;
      if (!isForJson(request)) return metricsReply(cantal, pattern);
      const newest = { head: '{', timestamp: false, states: true, since: null, mostSamples: 0 };
      return ask(request, { what: 'json', ...newest, mostSeries: maxMetrics }, { pattern });
    }),
    route(contract, 'GET /v1/anomalies', ({ query }) => {
      const regex = compileRegex(query.pattern ?? '');
      if (regex.kind === 'bad') return problem(400, `pattern: ${regex.reason}`);
      const all = cantal.anomalies().filter(({ labels }) => regex.test(labels.metric ?? ''));
      return json({ timestamp: cantal.status().scan_time, anomalies: all.slice(0, maxMetrics) });
    }),
    route(contract, 'GET /v1/metric_names', () => json({ names: [...cantal.moment().index.values('metric')].sort() })),
    nodeExporterRoute(cantal, node?.hostname ?? hostname()),
    ...topRoutes({ moments: cantal.consumers, processes: cantal.processes }),
    route(contract, 'POST /query', ({ body, remoteAddress }) => {
      const wait = cost.refusal(remoteAddress);
      if (wait !== null) return tooMuchAsked(wait);
      const budget = { samples: maxSamplesPerQuery };
      const reply = queryReply(cantal, body.rules, budget);
      cost.charge(remoteAddress, maxSamplesPerQuery - budget.samples);
      return reply;
    }),
    ...remoteRoutes(cantal, remote, cost),
  ];
}

/** Native code writes large tables in the most common format. */
function isForJson({ wanted }: Pick<HttpRequest, 'wanted'>): boolean {
  return wanted?.format === 'json';
}

function queryReply(
  cantal: Cantal,
  rules: Readonly<Record<string, unknown>>,
  budget: Budget,
): ReplyOf<typeof contract, 'POST /query'> {
  const answer: Answer = cantal.query(rules, budget);
  if (answer.kind === 'refused') return problem(400, `${answer.path}: ${answer.reason}`);
  const { values } = answer;
  return { status: 200, json: { values }, cbor: () => ({ values: datasetsToCbor(values, rules) }) };
}

function metricsReply(cantal: Cantal, pattern: string): Reply<MetricsAnswer> {
  const regex = compileRegex(pattern);
  if (regex.kind === 'bad') return problem(400, `pattern: ${regex.reason}`);
  const all = cantal.metrics(regex.test).map(({ labels, value: [kind, value], timestamp }) => ({
    name: labels.metric ?? labels.state ?? '',
    labels,
    kind,
    value,
    timestamp,
  }));
  return json({ metrics: all.slice(0, maxMetrics), left_out: Math.max(0, all.length - maxMetrics) });
}

function processJson(row: ProcessRow): ProcessJson {
  return {
    pid: row.pid,
    ppid: row.ppid,
    uid: row.uid,
    gid: row.gid,
    name: row.name,
    state: row.state,
    vsize: row.vsize,
    rss: row.rss,
    swap: row.swap,
    num_threads: row.threads,
    num_fds: row.fds,
    start_time: row.startTime * msPerTick,
    start_timestamp: row.startTimestamp,
    user_time: row.userTime,
    system_time: row.systemTime,
    child_user_time: row.childUserTime,
    child_system_time: row.childSystemTime,
    cmdline: row.cmdline,
    read_bytes: row.readBytes,
    write_bytes: row.writeBytes,
    voluntary_ctxt_switches: row.voluntarySwitches,
    nonvoluntary_ctxt_switches: row.involuntarySwitches,
    oom_score: row.oomScore,
    cgroup: row.cgroup,
    container: row.container,
    runtime: row.runtime,
  };
}
