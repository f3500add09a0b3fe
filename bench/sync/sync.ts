import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { PeerRecord } from '../../src/cluster/peer-record.ts';
import { itself, Peers } from '../peers.ts';
import { messageOf, need } from '../programs.ts';
import { type BenchRow, benchRow, failedRow, median, type OwnFigure } from '../row.ts';
import { SyncCluster } from './cluster.ts';
import { Network } from './network.ts';
import { rsyncSeconds } from './rsync.ts';

const nodes = Number(process.env.SYNC_NODES ?? 20);
const mbit = Number(process.env.SYNC_MBIT ?? 100);
const imageBytes = Number(process.env.SYNC_MB ?? 500) * 1e6;
const fileBytes = 50_000;
const files = imageBytes / fileBytes;

interface Lab {
  readonly cluster: SyncCluster;
  readonly network: Network;
  /** The uploader's folder. */
  readonly source: string;
}

export async function measure(): Promise<readonly BenchRow[]> {
  if (process.getuid?.() !== 0) throw new Error('needs root for network namespaces');
  for (const program of ['ip', 'tc', 'ssh-keygen']) need(program);
  const parts = {
    swarm: () => inLab(nodes, mbit, 'memory', swarm),
    single: () => inLab(1, 1000, 'memory', single),
    large: () => inLab(1, 10_000, 'disk', large),
    idle: () => inLab(3, 1000, 'memory', idle),
  };
  const rows: BenchRow[] = [];
  for (const [name, part] of Object.entries(parts)) {
    if (process.env.SYNC_PART?.split(',').includes(name) === false) continue;
    rows.push(...(await part().catch((error) => [failedRow('sync', name, messageOf(error))])));
  }
  return rows;
}

/** Real nodes have a disk each. So the images are kept in memory, unless one disk is enough. */
async function inLab(
  count: number,
  rate: number,
  storage: 'memory' | 'disk',
  work: (lab: Lab) => Promise<readonly BenchRow[]>,
): Promise<readonly BenchRow[]> {
  const dir = mkdtempSync(join(tmpdir(), 'bench-sync-'));
  const undo: (() => unknown)[] = [() => rmSync(dir, { recursive: true })];
  try {
    if (storage === 'memory') {
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=75%,mode=755', 'tmpfs', dir]);
      undo.push(() => execFileSync('umount', ['-l', dir]));
    }
    const network = new Network(count, rate);
    undo.push(() => network.remove());
    const cluster = new SyncCluster({ dir, nodes: count, port: 8379, network });
    undo.push(() => cluster.stop());
    cluster.share('images');
    await cluster.start();
    await cluster.settled();
    return await work({ cluster, network, source: join(dir, 'source') });
  } finally {
    for (const step of undo.reverse()) await step();
  }
}

function own(figure: string, value: number, unit: string): OwnFigure {
  return { bench: 'sync', figure, value, unit };
}

/** Writes every `step`th file with random bytes. */
function writeFiles(root: string, count: number, bytes: number, step = 1): void {
  for (let file = 0; file < count; file += step) {
    const folder = join(root, String(Math.floor(file / 100)));
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, String(file)), randomBytes(bytes));
  }
}

/** `busy`: the share of all processors that was in use. */
async function push(
  { cluster, network, source }: Lab,
  name: string,
): Promise<{ readonly seconds: number; readonly bytes: number; readonly busy: number }> {
  const ticks = (): readonly number[] => readFileSync('/proc/stat', 'utf8').split(/\s+/, 9).slice(1).map(Number);
  const [bytes, before, startMs] = [network.sentBytes(0), ticks(), performance.now()];
  const { code, output } = await cluster.push(
    source,
    `/images/${name}`,
    '--wait',
    String(cluster.all.length),
    '--deadline',
    '10min',
  );
  const seconds = (performance.now() - startMs) / 1000;
  if (code !== 0) throw new Error(output.slice(-1_000));
  const used = ticks().map((value, index) => value - (before[index] ?? 0));
  return {
    seconds,
    bytes: network.sentBytes(0) - bytes,
    busy: 1 - (used[3] ?? 0) / used.reduce((sum, each) => sum + each),
  };
}

/** Samples what four nodes know of their peers until the work ends. */
async function watchGossip(
  cluster: SyncCluster,
  work: Promise<unknown>,
): Promise<{ readonly p99: number; readonly disturbances: number }> {
  const [trips, suspected, epochs] = [new Map<string, number>(), new Set<string>(), new Set<number>()];
  const startMs = Date.now();
  const ended = work.then(() => true);
  do {
    for (const node of cluster.all.slice(0, 4)) {
      for (const { id, liveness, last_roundtrip: trip } of (
        await cluster.get<{ readonly peers: readonly PeerRecord[] }>(node, '/all_peers')
      ).peers) {
        if (trip !== null && trip[1] > startMs) trips.set(`${node} ${id} ${trip[1]}`, trip[2]);
        if (liveness !== 'alive') suspected.add(id);
      }
    }
    epochs.add((await cluster.get<{ readonly epoch: number }>(1, '/v1/election')).epoch);
  } while (!(await Promise.race([ended, sleep(1_000)])));
  const sorted = [...trips.values()].sort((a, b) => a - b);
  return {
    p99: sorted[Math.floor(0.99 * sorted.length)] ?? Number.NaN,
    disturbances: suspected.size + epochs.size - 1,
  };
}

async function swarm(lab: Lab): Promise<readonly BenchRow[]> {
  const { cluster, network, source } = lab;
  const peers = new Peers();
  const rsync = async (name: string, ...more: readonly string[]): Promise<void> => {
    for (const node of [1, 2])
      await peers.measure(
        name,
        async () => nodes * (await rsyncSeconds(network, cluster.dir, node, source, name, more)),
      );
  };
  writeFiles(source, files, fileBytes);
  await rsync('v1');
  const atRest = await watchGossip(cluster, sleep(10_000));
  const pushing = push(lab, 'v1');
  const [first, gossip] = await Promise.all([pushing, watchGossip(cluster, pushing)]);
  writeFiles(source, files, fileBytes, 20);
  const next = await push(lab, 'v2');
  await rsync('v2', '--link-dest=../v1');
  const busy = ({ busy: share }: typeof first): string => `processors ${Math.round(100 * share)} % busy`;
  const ready = own(`${imageBytes / 1e6} MB on ${nodes} nodes, ${mbit} Mbit/s (${busy(first)})`, first.seconds, 's');
  const serial = 'rsync to one node after another (two measured)';
  return [
    benchRow(
      { ...ready, peer: 'one copy over one link, computed', peerValue: (8 * imageBytes) / (mbit * 1e6) },
      { maxRatio: 1.4 },
    ),
    peers.row(ready, 'v1', itself, { maxRatio: 0.071 }, serial),
    benchRow(
      { ...own('sent by the uploader', first.bytes / 1e6, 'MB'), peer: 'the image', peerValue: imageBytes / 1e6 },
      { maxRatio: 1.05 },
    ),
    peers.row(
      own(`next version, 5 % of the files changed (${busy(next)})`, next.seconds, 's'),
      'v2',
      itself,
      { maxRatio: 0.25 },
      serial,
    ),
    benchRow(
      {
        ...own('sent for the next version', next.bytes / 1e6, 'MB'),
        peer: 'the changed files',
        peerValue: imageBytes / 20e6,
      },
      { maxRatio: 1.1 },
    ),
    benchRow(
      {
        ...own('gossip round trip during the transfer, p99', gossip.p99, 'ms'),
        peer: 'at rest',
        peerValue: atRest.p99,
      },
      { maxValue: 50 },
    ),
    benchRow(own('suspicions and elections during the transfer', gossip.disturbances, 'events'), { maxValue: 0 }),
  ];
}

async function single(lab: Lab): Promise<readonly BenchRow[]> {
  const { cluster, network, source } = lab;
  const peers = new Peers();
  const rsync = (name: string): Promise<number> => rsyncSeconds(network, cluster.dir, 1, source, name);
  const fresh: number[] = [];
  for (const name of ['a', 'b', 'c']) {
    writeFiles(source, files, fileBytes);
    await peers.measure('fresh', () => rsync(name));
    fresh.push((await push(lab, name)).seconds);
  }
  rmSync(source, { recursive: true });
  writeFiles(source, 100_000, 100);
  await Promise.all([peers.attempt('unchanged', () => rsync('many')), sleep(2_500)]);
  await push(lab, 'many');
  const again: Awaited<ReturnType<typeof push>>[] = [];
  for (let round = 0; round < 5; round++) {
    await peers.measure('unchanged', () => rsync('many'));
    again.push(await push(lab, 'many'));
  }
  return [
    peers.row(
      own(`${imageBytes / 1e6} MB on one node, 1 Gbit/s`, median(fresh), 's'),
      'fresh',
      itself,
      { maxRatio: 1.1 },
      'rsync',
    ),
    peers.row(
      own('100 000 unchanged files', median(again.map(({ seconds }) => seconds)), 's'),
      'unchanged',
      itself,
      { maxRatio: 0.5 },
      'rsync',
    ),
    benchRow(own('sent for 100 000 unchanged files', median(again.map(({ bytes }) => bytes)) / 1000, 'kB'), {
      maxValue: 20,
    }),
  ];
}

function memoryMiB(pid: number | null, field: 'VmRSS' | 'VmHWM'): number {
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;
}

async function large(lab: Lab): Promise<readonly BenchRow[]> {
  const { cluster, source } = lab;
  writeFiles(source, files, 10 * fileBytes);
  const before = memoryMiB(cluster.agentPid(1), 'VmRSS');
  // Resets the peak.
  appendFileSync(`/proc/${cluster.agentPid(1)}/clear_refs`, '5');
  await push(lab, 'large');
  const image = `an image of ${imageBytes / 1e8} GB`;
  return [
    benchRow(
      own(`additional memory of the agent for ${image}`, memoryMiB(cluster.agentPid(1), 'VmHWM') - before, 'MiB'),
      { maxValue: 64 },
    ),
    benchRow(own(`memory of the placer for ${image}`, memoryMiB(cluster.placerPid(1), 'VmHWM'), 'MiB'), {
      maxValue: 100,
    }),
  ];
}

/** The mover is the only thread of these agents with nice 10. */
async function idle({ cluster, source }: Lab): Promise<readonly BenchRow[]> {
  writeFiles(source, 1, 100);
  const { code, output } = await cluster.push(
    source,
    '/images/0',
    ...Array.from({ length: 99 }, (_, index) => `${source}:/images/${index + 1}`),
  );
  if (code !== 0) throw new Error(output.slice(-1_000));
  await sleep(25_000);
  const agent = `/proc/${cluster.agentPid(3)}`;
  const read = (path: string): string => readFileSync(join(agent, path), 'utf8');
  const mover = readdirSync(`${agent}/task`).find(
    (task) => read(`task/${task}/stat`).split(') ')[1]?.split(' ')[16] === '10',
  );
  const usedNs = (): number => Number.parseInt(read(`task/${mover}/schedstat`), 10);
  const [seconds, before] = [20, usedNs()];
  let activity = 0;
  for (let second = 0; second < seconds; second++) {
    // 20BE is the port 8382, and 01 the state ESTABLISHED.
    if (cluster.placerPid(3) !== null || /:20BE (\S+ )?01 /.test(read('net/tcp'))) activity += 1;
    await sleep(1_000);
  }
  return [
    benchRow(own('mover at rest with 100 images', (usedNs() - before) / seconds / 1e7, '% of a core'), {
      maxValue: 0.05,
    }),
    benchRow(own('time at rest with a connection or a running placer', activity, 's'), { maxValue: 0 }),
  ];
}
