import type { Container, NodeOverview, Overview, PlotAnswer } from '../../web/src/client/api.ts';

/** A quickstart with three nodes in one of its two states. One container has just failed. */
export function simulatedOverview(now: number, loadFactor: number): Overview {
  const high = loadFactor > 1;
  const hash = (high ? 'b7' : '4e').repeat(32);
  const wanted = { web: high ? [7, 7, 6] : [4, 3, 3], worker: high ? [1, 1, 0] : [2, 2, 1], load: [1, 0, 0] };
  const hosts = ['node1', 'node2', 'node3'];
  const nodes = hosts.map((hostname, index): NodeOverview => {
    const containers = Object.entries(wanted).flatMap(([process, counts]) =>
      Array.from({ length: counts[index] ?? 0 }, (_, instance) => simulatedContainer(process, instance, index, now)),
    );
    return {
      id: `${index + 1}`.repeat(32),
      hostname,
      addr: `127.0.0.${index + 1}:22682`,
      liveness: index === 2 ? 'suspect' : 'alive',
      leader: index === 1,
      reachable: true,
      version: '0.1.0',
      scanMs: 3.4 + index * 0.7,
      cpuShare: 0.21 + 0.08 * index,
      memoryUsedBytes: 2.9e9,
      memoryTotalBytes: 8.2e9,
      scheduleHash: hash,
      renderedHash: index === 2 ? 'c0'.repeat(32) : hash,
      scheduleTimestamp: now - 1200,
      failedRoles: [],
      errors: index === 2 ? ['render quickstart: nginx.conf.hbs:14: unknown variable "upstreams"'] : [],
      sandboxes: {},
      treeRunning: true,
      held: null,
      containers,
    };
  });
  return {
    now,
    self: '1'.repeat(32),
    clusterName: 'quickstart',
    version: '0.1.0',
    leaderId: '2'.repeat(32),
    epoch: 4,
    nodes,
    problems: [
      {
        kind: 'instance-failing',
        severity: 'error',
        message: '1 of 2 instances of quickstart/worker keeps failing: exit code 1',
        host: 'node2',
        sandbox: 'quickstart',
        instance: 'quickstart/worker.0',
        role: 'quickstart',
        file: null,
        app: null,
        page: '/container-log?name=quickstart%2Fworker.0&host=node2',
        symptoms: [],
        since: now - 65_000,
        output: ['worker: cannot read /run/values', 'Error: ENOENT: no such file or directory'],
        advice: 'Correct the program or its variables. Its log: stellwerk logs quickstart/worker',
      },
      {
        kind: 'disk-full',
        severity: 'warning',
        message: 'Disk space on /var runs out: 4.1 GiB of 120 GiB left, full in about 5 hours',
        host: 'node3',
        sandbox: null,
        instance: null,
        role: null,
        file: '/var',
        app: null,
        page: '/on/node3/local/status',
        symptoms: [],
        since: now - 4_000_000,
        output: [],
        advice: 'Delete what is not needed, or enlarge the disk.',
      },
    ],
    schedule: { hash, timestamp: now - 1200, origin: '2'.repeat(32), data: simulatedData(hosts, wanted, loadFactor) },
  };
}

function simulatedContainer(process: string, instance: number, node: number, now: number): Container {
  const failed = process === 'worker' && node === 1 && instance === 0;
  const restarted = process === 'web' && node === 0 && instance === 2;
  return {
    name: `quickstart/${process}.${instance}`,
    sandbox: 'quickstart',
    process,
    instance,
    phase: failed ? 'waiting' : 'running',
    pid: failed ? null : 20_000 + node * 1000 + instance * 7,
    startTime: failed ? null : 9_000 + instance,
    startedAtMs: failed ? null : now - (restarted ? 41_000 : 1_900_000 + instance * 3000),
    restarts: failed ? 3 : restarted ? 1 : 0,
    adopted: node === 1,
    oomKills: 0,
    configRefused: false,
    allowsExec: true,
    failing: null,
    lastEnd: failed
      ? { atMs: now - 3000, exitCode: 1, signal: null, failure: null, oomKilled: false, memoryPressure: null }
      : restarted
        ? { atMs: now - 42_000, exitCode: null, signal: 9, failure: null, oomKilled: false, memoryPressure: null }
        : null,
    nextStartAtMs: failed ? now + 2000 : null,
    cpuShare: failed ? null : process === 'load' ? 0.14 : 0.021 + instance * 0.003,
    memoryBytes: failed ? null : 11.4e6 + instance * 210_000,
  };
}

function simulatedData(hosts: readonly string[], wanted: Record<string, number[]>, factor: number): unknown {
  const word = factor > 1 ? 'above' : 'at or below';
  const daemons = (node: number) =>
    Object.fromEntries(Object.entries(wanted).map(([name, counts]) => [name, { instances: counts[node] ?? 0 }]));
  return {
    roles: {
      quickstart: {
        title: 'Web, workers, load',
        badge: `load × ${factor}`,
        global_actions: [
          { id: 'double', title: 'Double the load', kind: 'primary', home: true },
          { id: 'halve', title: 'Halve the load' },
          { id: 'normal', title: 'Back to normal', home: true },
        ],
      },
      plain: { global_actions: [{ id: 'restart', title: 'Restart' }] },
    },
    plots: [
      {
        title: 'Requests per minute',
        per: 'minute',
        threshold: 10_000,
        lines: [{ title: 'requests', metric: 'requests' }],
      },
      {
        title: 'Instances running',
        lines: ['web', 'worker'].map((title) => ({ title, metric: `processes.quickstart.${title}.running` })),
      },
    ],
    nodes: Object.fromEntries(
      hosts.map((host, index) => [host, { roles: { quickstart: { daemons: daemons(index) } } }]),
    ),
    state: { load: { factor } },
    changes: [
      `quickstart: ${factor * 7200} requests/min is ${word} 10000: ${factor > 1 ? '20 web, 2 worker' : '10 web, 5 worker'}`,
    ],
    warnings: [{ role: 'quickstart', node: 'node3', text: 'suspect for 6 s; its share moves after 30 s' }],
    explain: { quickstart: { node1: { placed: true, reasons: ['alive', 'fewest instances so far'] } } },
  };
}

/** An hour of data in which the load doubles once, with a gap for the agent's restart, and an irregular line. */
export function simulatedPlots(now: number, since: number): PlotAnswer {
  const stepMs = 2000;
  const newest = Math.floor(now / stepMs) * stepMs;
  const timestamps: number[] = [];
  for (let stamp = newest - 3_600_000; stamp <= newest; stamp += stepMs) if (stamp > since) timestamps.push(stamp);
  const minutesAgo = (stamp: number) => (now - stamp) / 60_000;
  const doubled = (stamp: number) => minutesAgo(stamp) < 34 && minutesAgo(stamp) > 16;
  const gap = (stamp: number) => minutesAgo(stamp) > 47 && minutesAgo(stamp) < 48;
  const column = (figure: (stamp: number) => number) => timestamps.map((stamp) => (gap(stamp) ? null : figure(stamp)));
  const requests = column(
    (stamp) => (doubled(stamp) ? 14_400 : 7200) + 260 * Math.sin(stamp / 9000) + ((stamp / 2000) % 7) * 45,
  );
  const web = column((stamp) => (doubled(stamp) ? 20 : 10));
  const worker = column((stamp) => (doubled(stamp) ? 2 : 5));
  return {
    timestamps,
    series: { requestsPerMinute: requests, instances: { load: column(() => 1), web, worker } },
    plots: [
      {
        title: 'Requests per minute',
        per: 'minute',
        threshold: 10_000,
        lines: [{ title: 'requests', values: requests }],
      },
      {
        title: 'Instances running',
        per: null,
        threshold: null,
        lines: [
          { title: 'web', values: web },
          { title: 'worker', values: worker },
        ],
      },
    ],
  };
}

/** GET /status of the first node. */
export function simulatedStatus(now: number): unknown {
  return {
    version: '0.1.0',
    id: '1'.repeat(32),
    hostname: 'node1',
    name: 'node1',
    cluster_name: 'quickstart',
    startup_time: now - 4_000_000,
    current_time: now,
    boot_time: Math.round(now / 1000) - 900_000,
    scan_duration: 3.4,
    processes: 240,
    num_peers: 2,
    num_stale: 0,
    health: { series: 4_200, historyBytes: 9e6 },
    self_report: { gross_cpu_usage: 1.2, memory_rss: 88e6 },
    threads_report: { scanner: { cpu_usage: 0.7, user_cpu: 0.2, system_cpu: 0.5 } },
  };
}
