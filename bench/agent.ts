import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { packageRoot } from '../src/native/load.ts';
import { createScanner } from '../src/native/scanner.ts';
import { buildReplay, packKeys, parseCorpus, type RecordedSeries, readCorpus } from './corpus/corpus.ts';
import { memoryLimit } from './memory-limit.ts';
import {
  cpuUsOf,
  type Memory,
  type Monitor,
  majorFaultsOf,
  memoryOf,
  startNetdata,
  startNodeExporter,
} from './monitors.ts';
import { Peers } from './peers.ts';
import { type BenchRow, benchRow } from './row.ts';
import { answers, quickstartWords, WebSocketClient } from './running-agent.ts';

const programs = 20;
const countersEach = 500;
/** Time for caches, first scans and the JIT compiler, which do not count for a long-running daemon. */
const warmUpMs = 20_000;
const measuredMs = 60_000;
/** The agent's default interval, which the other programs use too. */
const periodMs = 2_000;
/** Time until the last child has executed its program. */
const settleMs = 500;
const mib = 1024 * 1024;
const maxMib = 100;
const agentPort = 28_379;
const exporterPort = 29_100;
const netdataPort = 29_999;

interface Cost {
  /** Share of one core. */
  readonly cpuShare: number;
  readonly memory: Memory;
  readonly metrics: number;
}

/**
 * Measures the agent for a minute with 10 000 exported metrics that change like recorded ones, a full hour of history,
 * an open page and carbon. Its peers are Debian's node_exporter, queried at the same interval, and netdata with its own
 * interval of a second.
 */
export async function measure(): Promise<readonly BenchRow[]> {
  const rows = [...(await measureAs('not leading')), ...(await measureAs('leader'))];
  // Only root can create the cgroup.
  return process.getuid?.() === 0 ? [...rows, ...(await measureAs(limitedLeader))] : rows;
}

const limitedLeader = `leader limited to ${maxMib} MiB` as const;
/** Only the leader runs Lua. */
type Role = 'leader' | 'not leading' | typeof limitedLeader;

async function measureAs(role: Role): Promise<readonly BenchRow[]> {
  const limit = role === limitedLeader ? memoryLimit(maxMib) : null;
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-bench-'));
  const children: ChildProcess[] = [];
  const monitors = new Map<string, Monitor>();
  let carbonBytes = 0;
  const count = ({ length }: Buffer): void => {
    carbonBytes += length;
  };
  const sink = createServer((socket) => void socket.on('data', count).on('error', () => {})).listen(0, '127.0.0.1');
  const launch = (command: string, words: readonly string[], env: NodeJS.ProcessEnv = process.env): ChildProcess => {
    const child = spawn(command, words, { env, stdio: 'ignore' });
    children.push(child);
    return child;
  };
  try {
    const corpus = parseCorpus(readCorpus());
    const exports = Array.from({ length: programs }, (_, index) =>
      exported(join(folder, `app${index}`), index, corpus),
    );
    exports.forEach(({ path }, index) => {
      launch('/bin/sleep', ['1000'], { CANTAL_PATH: path, CANTAL_APPNAME: `app${index}` });
    });
    for (const each of exports) each.write();
    await once(sink, 'listening');
    const address = sink.address();
    const carbonPort = typeof address === 'object' && address !== null ? address.port : 0;
    const words = agentWords(folder, carbonPort, role);
    await fillHour(folder);
    const [command, ...first] = limit?.node ?? [process.execPath];
    const agent = launch(command, [...first, ...words]);
    const peers = new Peers<Cost>();
    const starts = {
      node_exporter: () => startNodeExporter(exporterPort),
      netdata: () => startNetdata(netdataPort, folder),
    };
    for (const [name, start] of Object.entries(starts)) {
      await peers.attempt(name, async () => monitors.set(name, await start()));
    }
    await answers(agentPort, '/status');
    const page = new WebSocketClient(agentPort);
    const scrapes = setInterval(() => {
      for (const each of exports) each.write();
      void peers.attempt('node_exporter', () => monitors.get('node_exporter')?.scrape());
    }, periodMs);
    try {
      await sleep(warmUpMs);
      const before = cpuUsOf(agent);
      const faultsBefore = majorFaultsOf(agent);
      // Resets the peak of the resident memory (proc_pid_clear_refs(5)).
      writeFileSync(`/proc/${agent.pid}/clear_refs`, '5');
      const ofPeers = new Map<string, number>();
      for (const [name, monitor] of monitors) {
        await peers.attempt(name, () => ofPeers.set(name, monitor.cpuUs()));
      }
      const memories: Memory[] = [];
      while (memories.length < measuredMs / periodMs) memories.push(await sleep(periodMs).then(() => memoryOf(agent)));
      memories.sort((a, b) => a.all - b.all);
      const minute = { peakMib: memoryOf(agent).peak, majorFaults: majorFaultsOf(agent) - faultsBefore };
      const cpuShare = (us: number): number => us / 1000 / measuredMs;
      const status = await agentStatus();
      const own = {
        cpuShare: cpuShare(cpuUsOf(agent) - before),
        // The median, because the heap grows and shrinks between garbage collections.
        memory: memories[memories.length >> 1]!,
        metrics: status.health.series,
      };
      if (own.metrics < programs * countersEach) throw new Error(`the agent knows ${own.metrics} metrics only`);
      for (const [name, monitor] of monitors) {
        await peers.measure(name, async () => ({
          cpuShare: cpuShare(monitor.cpuUs() - (ofPeers.get(name) ?? 0)),
          memory: monitor.memory(),
          metrics: await monitor.metrics(),
        }));
      }
      if (page.messages < measuredMs / periodMs) throw new Error(`the page got ${page.messages} messages only`);
      if (carbonBytes === 0) throw new Error('carbon got nothing');
      if (role !== 'not leading') await checkScheduling();
      return rowsOf(own, minute, status, peers).map((row) => ({ ...row, figure: `${role}: ${row.figure}` }));
    } finally {
      clearInterval(scrapes);
      for (const each of exports) each.close();
      page.close();
    }
  } finally {
    for (const child of children) child.kill('SIGKILL');
    for (const monitor of monitors.values()) await monitor.stop();
    sink.close();
    await sleep(500);
    rmSync(folder, { recursive: true, force: true });
    limit?.remove();
  }
}

/** What happened in the measured minute. */
interface Minute {
  readonly peakMib: number;
  readonly majorFaults: number;
}

function rowsOf(own: Cost, minute: Minute, status: AgentStatus, peers: Peers<Cost>): readonly BenchRow[] {
  const perMetric = ({ cpuShare, metrics }: Cost): number => (cpuShare * 1e6) / metrics;
  const bench = 'agent';
  const { historyBytes, historySamples } = status.health;
  const samples = Math.round(historySamples / own.metrics);
  const what = `${own.metrics} metrics every 2 s with ${samples} samples each, a page open, carbon on`;
  return [
    benchRow({ bench, figure: `CPU, ${what}`, value: own.cpuShare * 100, unit: '% of a core' }, { maxValue: 2 }),
    benchRow({ bench, figure: `resident memory, ${what}`, value: own.memory.all, unit: 'MiB' }, { maxValue: maxMib }),
    benchRow({ bench, figure: 'its maximum', value: minute.peakMib, unit: 'MiB' }),
    benchRow({ bench, figure: 'pages read from the disk', value: minute.majorFaults, unit: 'faults a minute' }),
    benchRow({ bench, figure: 'of it clean pages of programs and libraries', value: own.memory.files, unit: 'MiB' }),
    benchRow({ bench, figure: 'of it the coded history, without keys', value: historyBytes / mib, unit: 'MiB' }),
    ...['node_exporter', 'netdata'].flatMap((peer) => {
      const [cost] = peers.values(peer);
      const figure = `CPU per metric${cost === undefined ? '' : ` (${peer} has ${cost.metrics})`}`;
      const resident = { bench, figure: 'resident memory', value: own.memory.all, unit: 'MiB' };
      return [
        peers.row(
          { bench, figure, value: perMetric(own), unit: 'µs/s' },
          peer,
          perMetric,
          peer === 'netdata' ? { maxRatio: 0.25 } : undefined,
        ),
        peers.row(resident, peer, ({ memory }) => memory.all, peer === 'netdata' ? { maxValue: 70 } : undefined),
      ];
    }),
  ];
}

interface Exported {
  readonly path: string;
  /** Writes the next sample of each metric. */
  write(): void;
  close(): void;
}

/** Indexed by SeriesKind. */
const metaTypes = ['counter 8', 'level 8 signed', 'level 8 float'] as const;

function exported(path: string, program: number, corpus: readonly RecordedSeries[]): Exported {
  const series = Array.from({ length: countersEach }, (_, index) => {
    const one = corpus[(program * countersEach + index) % corpus.length];
    if (one === undefined) throw new Error('the corpus is empty');
    return one;
  });
  const bytes = Buffer.alloc(8 * countersEach);
  writeFileSync(`${path}.values`, bytes);
  const lines = series.map(({ kind }, index) => `${metaTypes[kind]}: {"metric":"m${index}","group":"bench"}\n`);
  writeFileSync(`${path}.meta`, lines.join(''));
  const fd = openSync(`${path}.values`, 'r+');
  // Each program starts at another time of the recorded hour, so that their metrics do not change together.
  let scan = program * 90;
  return {
    path,
    write() {
      series.forEach(({ words }, index) => {
        bytes.writeBigInt64LE(words[scan % words.length] ?? 0n, index * 8);
      });
      scan += 1;
      writeSync(fd, bytes, 0, bytes.length, 0);
    },
    close: () => closeSync(fd),
  };
}

/** Creates the previous hour of history: for each current series as many samples as an agent would have. */
async function fillHour(folder: string): Promise<void> {
  await sleep(settleMs);
  const scanner = createScanner();
  scanner.scanOnce();
  const keys = join(folder, 'keys');
  writeFileSync(keys, packKeys(scanner.keysSince(0)));
  const history = join(folder, 'storage', 'history');
  mkdirSync(history);
  buildReplay(folder)(keys, join(history, 'current.history'), String(Date.now()));
}

function agentWords(folder: string, carbonPort: number, role: Role): readonly string[] {
  const carbon = join(folder, 'carbon');
  for (const name of ['carbon', 'config', 'storage', 'log']) mkdirSync(join(folder, name));
  writeFileSync(
    join(carbon, 'main.carbon.yaml'),
    `host: 127.0.0.1\nport: ${carbonPort}\nenable-cgroup-stats: true\nenable-application-metrics: true\n`,
  );
  return [
    ...[join(packageRoot(), 'bin/stellwerk.js'), 'agent', '--port', String(agentPort), '--carbon-dir', carbon],
    ...[...quickstartWords(folder), '--storage-dir', join(folder, 'storage')],
    ...['--log-dir', join(folder, 'log'), ...(role === 'not leading' ? ['--never-leader'] : [])],
  ];
}

async function text(url: string): Promise<string> {
  return (await fetch(url)).text();
}

interface AgentStatus {
  readonly health: { readonly series: number; readonly historyBytes: number; readonly historySamples: number };
}

async function checkScheduling(): Promise<void> {
  const { schedule_id, errors, failed_roles } = JSON.parse(await text(`http://127.0.0.1:${agentPort}/v1/status`));
  if (schedule_id === null || Object.keys(errors).length + failed_roles.length > 0) {
    throw new Error(`the leader does not schedule and render: ${JSON.stringify({ errors, failed_roles })}`);
  }
}

async function agentStatus(): Promise<AgentStatus> {
  return JSON.parse(await text(`http://127.0.0.1:${agentPort}/status`)) as AgentStatus;
}
