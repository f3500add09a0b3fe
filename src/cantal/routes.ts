import { hostname } from 'node:os';
import { type HttpReply, type HttpRequest, json, problem, type Route } from '../http/route.ts';
import { type ProcessRow, readPss, readSockets } from '../native/scanner.ts';
import { exporter } from './exporter.ts';
import { nodeExporterRoute } from './node-exporter/routes.ts';
import { type Budget, type CostLimit, costLimit, tooMuchAsked } from './query/cost.ts';
import { datasetsToCbor, keyToCbor, valueToCbor } from './query/dataset-cbor.ts';
import { maxSamplesPerQuery } from './query/extract.ts';
import { compileRegex } from './query/regex.ts';
import type { Remote } from './remote/remote.ts';
import { remoteRoutes, rulesOf } from './remote/routes.ts';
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

  return [
    {
      method: 'GET',
      path: '/status',
      access: 'read',
      summary: 'Version, times, duration of the scan, resource usage, health of the scanner',
      handle: () => {
        const all = members();
        const stale = all.filter(({ liveness }) => liveness !== 'alive').length;
        const named =
          node === null ? {} : { id: node.id, hostname: node.hostname, name: node.name, cluster_name: node.cluster };
        const labels = remote?.labels ?? {};
        return json({ ...cantal.status(), ...named, labels, num_peers: all.length, num_stale: stale });
      },
    },
    ...['/health', '/v1/health'].map(
      (path): Route => ({
        method: 'GET',
        path,
        access: 'read',
        summary: '200 while scans run, 503 when the newest is three intervals old',
        handle: () => (cantal.healthy() ? json({ ok: true }) : json({ ok: false, error: 'scans have stopped' }, 503)),
      }),
    ),
    {
      method: 'GET',
      path: '/ready',
      access: 'read',
      summary: '200 after the first scan while scans run',
      handle: () => {
        if (cantal.status().scan_time === 0) return json({ ok: false, error: 'no scan has ended yet' }, 503);
        return cantal.healthy() ? json({ ok: true }) : json({ ok: false, error: 'scans have stopped' }, 503);
      },
    },
    {
      method: 'GET',
      path: '/all_processes',
      access: 'read',
      summary: 'The process table of the newest scan',
      handle(request) {
        if (isForJson(request)) {
          bootTime ??= cantal.status().boot_time;
          return ask(request, { what: 'processes', head: `{"boot_time":${bootTime},` });
        }
        const { boot_time, scan_time } = cantal.status();
        return json({ boot_time, timestamp: scan_time, all: cantal.processes().map(processJson) });
      },
    },
    {
      method: 'GET',
      path: '/all_sockets',
      access: 'read',
      summary: 'Current TCP and UDP sockets: statistics, servers and clients, by user and port',
      handle: async () => json(socketTable(await readSockets())),
    },
    {
      method: 'GET',
      path: '/v1/pss',
      access: 'read',
      summary: 'Proportional set size of the process ?pid=N in bytes',
      handle: ({ query }) => pssReply(query.get('pid')),
    },
    {
      method: 'GET',
      path: '/all_metrics',
      access: 'read',
      summary: 'All values of the newest scan: [labels, time, [kind, value]]',
      handle(request) {
        if (isForJson(request)) return ask(request, { what: 'lists' });
        const all = cantal.metrics(() => true);
        return {
          status: 200,
          json: { metrics: all.map(({ labels, timestamp, value }) => [labels, timestamp, value]) },
          cbor: () => ({
            metrics: all.map(({ labels, timestamp, value }) => [keyToCbor(labels), timestamp, valueToCbor(value)]),
          }),
        };
      },
    },
    {
      method: 'GET',
      path: '/v1/metrics',
      access: 'read',
      summary: 'Newest values by name; ?pattern=REGEX selects',
      handle(request) {
        const pattern = request.query.get('pattern') ?? '';
        if (!isForJson(request)) return metricsReply(cantal, pattern);
        const newest = { head: '{', timestamp: false, states: true, since: null, mostSamples: 0 };
        return ask(request, { what: 'json', ...newest, mostSeries: maxMetrics }, { pattern });
      },
    },
    {
      method: 'GET',
      path: '/v1/anomalies',
      access: 'read',
      summary: 'Series that behave differently from their recent past, largest score first; ?pattern=REGEX selects',
      handle: ({ query }) => {
        const regex = compileRegex(query.get('pattern') ?? '');
        if (regex.kind === 'bad') return problem(400, `pattern: ${regex.reason}`);
        const all = cantal.anomalies().filter(({ labels }) => regex.test(labels.metric ?? ''));
        return json({ timestamp: cantal.status().scan_time, anomalies: all.slice(0, maxMetrics) });
      },
    },
    {
      method: 'GET',
      path: '/v1/metric_names',
      access: 'read',
      summary: 'The names of all metrics in the history, sorted',
      handle: () => json({ names: [...cantal.moment().index.values('metric')].sort() }),
    },
    nodeExporterRoute(cantal, node?.hostname ?? hostname()),
    ...topRoutes({ moments: cantal.consumers, processes: cantal.processes }),
    {
      method: 'POST',
      path: '/query',
      access: 'read',
      anyType: true,
      summary: '{"rules": {ID: rule}} → {"values": {ID: dataset}} of this host',
      handle: ({ body, remoteAddress }) => {
        const wait = cost.refusal(remoteAddress);
        if (wait !== null) return tooMuchAsked(wait);
        const budget = { samples: maxSamplesPerQuery };
        const reply = queryReply(cantal, body, budget);
        cost.charge(remoteAddress, maxSamplesPerQuery - budget.samples);
        return reply;
      },
    },
    ...remoteRoutes(cantal, remote, cost),
  ];
}

/** Native code writes large tables in the most common format. */
function isForJson({ wanted }: HttpRequest): boolean {
  return wanted?.format === 'json';
}

function queryReply(cantal: Cantal, body: unknown, budget: Budget): HttpReply {
  const rules = rulesOf(body);
  if (rules === null) return problem(400, 'the body is {"rules": {ID: rule}}');
  const answer: Answer = cantal.query(rules, budget);
  if (answer.kind === 'refused') return problem(400, `${answer.path}: ${answer.reason}`);
  const { values } = answer;
  return { status: 200, json: { values }, cbor: () => ({ values: datasetsToCbor(values, rules) }) };
}

async function pssReply(word: string | null): Promise<HttpReply> {
  if (word === null || !/^[1-9]\d{0,9}$/.test(word)) return problem(400, 'pid: the number of a process');
  try {
    return json({ pid: Number(word), ...(await readPss(Number(word))) });
  } catch (error) {
    // The process has ended or belongs to another user; the text says which.
    return problem(404, (error as Error).message);
  }
}

function metricsReply(cantal: Cantal, pattern: string): HttpReply {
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

/** A row of GET /all_processes. start_time is in milliseconds since boot, processor times are in clock ticks. */
function processJson(row: ProcessRow): Readonly<Record<string, unknown>> {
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
