import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { workOn } from '../../src/base/at-once.ts';
import type { Summary } from '../../src/sync/protocols.ts';
import { scanFolder } from '../../src/sync/push/scan.ts';
import { findSigner } from '../../src/sync/push/signer.ts';
import { upload } from '../../src/sync/push/upload.ts';
import { watchGossip } from '../../test/support/cluster/gossip.ts';
import { SyncCluster } from '../../test/support/cluster/sync.ts';
import { Network } from '../../test/support/network.ts';
import { itself, Peers } from '../peers.ts';
import { messageOf, need } from '../programs.ts';
import { type BenchRow, benchRow, failedRow, median, type OwnFigure } from '../row.ts';
import { builds } from './rebuilt.ts';
import { rsyncSeconds } from './rsync.ts';

const nodes = Number(process.env.SYNC_NODES ?? 20);
/** All nodes share the processors of this host. One core handles about this much traffic besides the agents' other work. */
const mbitPerCore = 240;
const mbit = Number(process.env.SYNC_MBIT ?? Math.min(100, Math.ceil((mbitPerCore * availableParallelism()) / nodes)));
const imageBytes = Number(process.env.SYNC_MB ?? 500) * 1e6;
/** Smaller on a slow link, but with enough pieces to keep all nodes busy. */
const swarmBytes = Number(process.env.SYNC_MB ?? Math.min(500, 12.5 * mbit)) * 1e6;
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
    deploy: () => inLab(3, 1000, 'disk', deploy),
    reuse: () => inLab(2, 1000, 'memory', reuse),
    single: () => inLab(1, 1000, 'memory', single),
    large: () => inLab(1, 10_000, 'disk', large),
    limit: () => inLab(2, 100, 'memory', limit),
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
    const network = new Network(count, { mbit: rate });
    undo.push(() => network.remove());
    const cluster = new SyncCluster({ dir, nodes: count, port: 8379, network });
    undo.push(() => cluster.stop());
    cluster.share('images');
    // If all start at once, their schedulers exceed the time limit for loading.
    await workOn(cluster.all, availableParallelism(), (node) => cluster.start([node]));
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
  share = 'images',
): Promise<{ readonly seconds: number; readonly bytes: number; readonly busy: number }> {
  const ticks = (): readonly number[] => readFileSync('/proc/stat', 'utf8').split(/\s+/, 9).slice(1).map(Number);
  const [bytes, before, startMs] = [network.sentBytes(0), ticks(), performance.now()];
  const { code, output } = await cluster.push(
    source,
    `/${share}/${name}`,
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

async function swarm(lab: Lab): Promise<readonly BenchRow[]> {
  const { cluster, network, source } = lab;
  const peers = new Peers();
  const rsync = async (name: string, ...more: readonly string[]): Promise<void> => {
    await peers.measure(name, async () => nodes * (await rsyncSeconds(network, cluster.dir, 1, source, name, more)));
  };
  writeFiles(source, swarmBytes / fileBytes, fileBytes);
  await rsync('v1');
  await cluster.leader();
  const atRest = await watchGossip(cluster, sleep(10_000));
  const pushing = push(lab, 'v1');
  const [first, gossip] = await Promise.all([pushing, watchGossip(cluster, pushing)]);
  writeFiles(source, swarmBytes / fileBytes, fileBytes, 20);
  const next = await push(lab, 'v2');
  await rsync('v2', '--link-dest=../v1');
  const busy = ({ busy: share }: typeof first): string => `processors ${Math.round(100 * share)} % busy`;
  const ready = own(`${swarmBytes / 1e6} MB on ${nodes} nodes, ${mbit} Mbit/s (${busy(first)})`, first.seconds, 's');
  const serial = 'rsync to one node after another (one measured)';
  return [
    benchRow(
      { ...ready, peer: 'one copy over one link, computed', peerValue: (8 * swarmBytes) / (mbit * 1e6) },
      { maxRatio: 1.4 },
    ),
    benchRow(
      own(
        'processor time of the host for each MB and node',
        (1e9 * first.busy * first.seconds * availableParallelism()) / (swarmBytes * nodes),
        'ms',
      ),
    ),
    peers.row(ready, 'v1', itself, { maxRatio: 0.071 }, serial),
    benchRow(
      { ...own('sent by the uploader', first.bytes / 1e6, 'MB'), peer: 'the image', peerValue: swarmBytes / 1e6 },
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
        peerValue: swarmBytes / 20e6,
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
    benchRow(own('suspicions, elections and late scans during the transfer', gossip.disturbances, 'events'), {
      maxValue: 0,
    }),
  ];
}

/** The uploads of a deployment, from the scan until the leader knows that all nodes have both images. */
async function deploy({ cluster, source }: Lab): Promise<readonly BenchRow[]> {
  const release = join(cluster.dir, 'release');
  const scanning = { owners: 'root', latest: null, cacheDir: join(cluster.dir, 'cache') } as const;
  const common = {
    mode: 'append',
    targets: [cluster.addr(1)],
    sign: findSigner(cluster.keyFile, {}),
    wait: 3,
  } as const;
  const leader = await cluster.leader();
  const isKnown = async (path: string): Promise<boolean> => {
    const ready = await cluster.get<Summary['ready']>(leader, '/v1/sync/ready');
    return cluster.all.every((node) => ready[`node${node}`]?.includes(path));
  };
  let version = 0;
  const once = async (): Promise<number> => {
    version += 1;
    for (const root of [source, release]) writeFiles(root, 1, 2_000);
    const [startMs, signal] = [performance.now(), AbortSignal.timeout(30_000)];
    for (const [name, root] of Object.entries({ app: source, release }))
      await upload({
        ...common,
        path: `/images/${name}-${version}`,
        scan: scanFolder(root, scanning),
        signal,
        onEvent() {},
      });
    while (!(await isKnown(`/images/release-${version}`))) await sleep(10, null, { signal });
    return performance.now() - startMs;
  };
  const series = async (placers: string, rounds: number, pauseMs: number): Promise<BenchRow> => {
    const all: number[] = [];
    while (all.length < rounds) all.push(await sleep(pauseMs).then(once));
    const figure = `1 of 3 000 files (60 MB) changed, then an image of one file, 3 nodes, ${placers}`;
    return benchRow(own(figure, median(all), 'ms'), { maxValue: 1_000 });
  };
  writeFiles(source, 3_000, 20_000);
  await once();
  return [await series('running placers', 7, 1_000), await series('placers start', 3, 11_800)];
}

/** All figures are bytes on the wire in both directions, including the index, TLS and the questions about progress. */
async function reuse(lab: Lab): Promise<readonly BenchRow[]> {
  const { cluster, network } = lab;
  const rows: BenchRow[] = [];
  /** What the uploader and the second node have sent and received. */
  const kilobytesOf = async (work: () => Promise<unknown>): Promise<readonly number[]> => {
    const count = (): readonly number[] => [0, 2].map((host) => network.sentBytes(host) + network.receivedBytes(host));
    const before = count();
    await work();
    return count().map((bytes, index) => (bytes - before[index]!) / 1000);
  };
  const measureBuild = async (what: string, name: string): Promise<void> => {
    const [first = '', next = ''] = [false, true].map((isChanged) => {
      const folder = join(cluster.dir, `${name}-${Number(isChanged)}`);
      mkdirSync(folder);
      builds[what]?.(folder, isChanged);
      return folder;
    });
    const peers = new Peers();
    for (const more of [[], ['-z']]) {
      // --fuzzy lets rsync use a file with another name.
      const rsync = (source: string): Promise<number> =>
        rsyncSeconds(network, cluster.dir, 1, source, name + more, ['-I', '--fuzzy', '--delete-after', ...more]);
      await peers.measure(['rsync', ...more].join(' '), async () => {
        await rsync(first);
        return (await kilobytesOf(() => rsync(next)))[0]!;
      });
    }
    // Each pair has its own share, so that it cannot use the files of another one.
    await push({ ...lab, source: first }, 'first', name);
    const [uploaded = 0, passedOn = 0] = await kilobytesOf(() => push({ ...lab, source: next }, 'next', name));
    const size = `${(statSync(join(next, readdirSync(next)[0]!)).size / 1e6).toFixed(1)} MB`;
    rows.push(
      peers.row(own(`${what} (${size}): to the first node`, uploaded, 'kB'), 'rsync -z', itself),
      peers.row(own(`${what} (${size}): between nodes`, passedOn, 'kB'), 'rsync', itself),
    );
  };
  const names = Object.keys(builds).map((what, index) => [what, `build${index}`] as const);
  for (const [, name] of names) cluster.share(name);
  for (const [what, name] of names)
    await measureBuild(what, name).catch((error) => rows.push(failedRow('sync', what, messageOf(error))));
  return rows;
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

async function limit(lab: Lab): Promise<readonly BenchRow[]> {
  const { cluster, network, source } = lab;
  await cluster.kill(1, 'SIGTERM');
  await cluster.start([1], ['--sync-up', '4M']);
  await cluster.settled();
  writeFiles(source, 60, 1e6);
  const sentAfter = (ms: number): Promise<number> => sleep(ms).then(() => network.sentBytes(1));
  const [first, last] = await Promise.all([sentAfter(4_000), sentAfter(14_000), push(lab, 'limited')]);
  const rate = own('sent by a node with --sync-up, over 10 s', (last - first) / 1e7, 'MB/s');
  return [benchRow({ ...rate, peer: 'the limit', peerValue: 4 }, { maxRatio: 1.05 })];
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
