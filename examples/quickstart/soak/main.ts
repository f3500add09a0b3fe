import { spawnSync } from 'node:child_process';
import { appendFileSync, closeSync, mkdirSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { Agent, get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { seeded } from '../../../src/base/random.ts';
import { whole } from '../../../src/base/whole-option.ts';
import { type RunningCluster, type RunningNode, startCluster } from '../../../src/quickstart/cluster.ts';
import { planLayout } from '../../../src/quickstart/layout.ts';
import { findLeftovers } from '../../../src/quickstart/leftovers.ts';
import { findNginx } from '../../../src/quickstart/nginx.ts';
import { freePorts } from '../../../src/quickstart/ports.ts';
import { drawFault, type Fault, pauseMs } from './faults.ts';
import { type DoneFault, isHealthy, judge, type Verdict, whatIsWrong } from './judge.ts';
import { containersOf, type Look, look } from './look.ts';

interface Options {
  readonly seconds: number;
  readonly seed: number;
  readonly round: number;
  readonly log?: string;
}

const lookEveryMs = 500;
const startLimitMs = 90_000;
const healLimitMs = 60_000;
/** The cluster counts as healed after this many consecutive healthy samples. */
const healthyLooks = 3;
/** The size of each node's own disk, which can be filled without harm to the host. */
const diskMegabytes = 96;
const readerConnections = 50;

const command = new Command('npm run soak --')
  .description(
    'Runs the quickstart cluster on free ports of this host and breaks parts of it at random: agents, trees, containers ' +
      'and programs are killed or stopped, a disk is full, readers crowd an agent. After each round everything must be ' +
      'as the schedule wants it. Exit code: 0, or 1 if a guarantee was violated. For deployed apps, see --apps --help.',
  )
  .option('--seconds <n>', 'how long to inject faults', whole(5, 10_000_000), 600)
  .option('--round <n>', 'seconds of faults before the cluster gets time to heal', whole(5, 100_000), 95)
  .option('--seed <n>', 'the same seed draws the same faults (default: a new one)', whole(0, 4_294_967_295))
  .option('--log <file>', 'append samples and faults, one JSON object per line');

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

/** The kernel closes the files of ended processes a moment after their end; until then the disk is busy. */
async function unmount(folder: string): Promise<void> {
  for (let tries = 0; tries < 50 && spawnSync('umount', [folder]).status !== 0; tries++) await sleep(100);
}

async function soak(options: Options): Promise<number> {
  const isRoot = process.getuid?.() === 0;
  const dir = mkdtempSync(join(tmpdir(), 'stellwerk-soak-'));
  const nginxProgram = findNginx();
  const layoutOptions = {
    dir,
    ports: await freePorts(process.pid),
    nginx: nginxProgram !== null,
    uid: process.getuid?.() ?? 0,
    gid: process.getgid?.() ?? 0,
  };
  const layout = planLayout(layoutOptions);
  const smallDisk = isRoot ? layout.nodes[1] : undefined;
  if (smallDisk !== undefined) {
    mkdirSync(smallDisk.dir, { recursive: true });
    const args = ['-t', 'tmpfs', '-o', `size=${diskMegabytes}m`, 'stellwerk-soak', smallDisk.dir];
    const { status, stderr } = spawnSync('mount', args, { encoding: 'utf8' });
    if (status !== 0) throw new Error(`cannot mount a small disk for ${smallDisk.name}: ${stderr.trim()}`);
  }

  const startedMs = performance.now();
  const nowMs = (): number => Math.round(performance.now() - startedMs);
  const note = (what: object): void => {
    if (options.log !== undefined) appendFileSync(options.log, `${JSON.stringify({ atMs: nowMs(), ...what })}\n`);
  };
  const problem = (line: string): void => note({ problem: line });
  const cluster = startCluster(layout, { ...layoutOptions, nginxProgram, say: problem, problem });

  const looks: Look[] = [];
  const ended = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => ended.abort());
  const looking = (async () => {
    while (!ended.signal.aborted) {
      const seen = await look(cluster, looks.at(-1) ?? null, nowMs);
      looks.push(seen);
      note({ ...seen, programs: Object.fromEntries(seen.programs) });
      await sleep(lookEveryMs);
    }
  })();

  /** Waits until the cluster stays healthy. Returns null on timeout. */
  const healed = async (limitMs: number): Promise<number | null> => {
    const from = nowMs();
    while (nowMs() - from < limitMs && !ended.signal.aborted) {
      const newest = looks.filter(({ atMs }) => atMs > from).slice(-healthyLooks);
      const [first] = newest;
      if (
        first !== undefined &&
        newest.length === healthyLooks &&
        newest.every((each) => isHealthy(each, cluster.nodes.length))
      )
        return first.atMs - from;
      await sleep(100);
    }
    return null;
  };
  const broken: string[] = [];
  const notHealed = (when: string, limitMs: number): void => {
    if (ended.signal.aborted) return;
    const last = looks.at(-1);
    const why = last === undefined ? 'nothing was seen' : whatIsWrong(last, cluster.nodes.length);
    broken.push(`${when}: not as wanted within ${seconds(limitMs)}: ${why}`);
  };

  const faults: DoneFault[] = [];
  const random = seeded(options.seed);
  if ((await healed(startLimitMs)) === null) notHealed('start', startLimitMs);
  else say(`three nodes run ${looks.at(-1)?.wanted.length} containers; seed ${options.seed}`);
  const faultsFromMs = nowMs();
  for (let round = 1; broken.length === 0 && nowMs() - faultsFromMs < options.seconds * 1000; round++) {
    const until = Math.min(nowMs() + options.round * 1000, faultsFromMs + options.seconds * 1000);
    const before = faults.length;
    const lasting: Promise<void>[] = [];
    while (nowMs() < until && !ended.signal.aborted) {
      const fault = drawFault(random, cluster.nodes.length, (kind) => smallDisk !== undefined || kind !== 'disk full');
      const done = makeFault(cluster, fault);
      if (done !== null) {
        faults.push({
          atMs: nowMs(),
          kind: fault.kind,
          node: done.node,
          container: done.container,
          lastsMs: fault.lastsMs,
        });
        note({ fault, ...done, over: undefined });
        lasting.push(done.over);
      }
      await sleep(pauseMs(random));
    }
    await Promise.all(lasting);
    const afterMs = await healed(healLimitMs);
    if (ended.signal.aborted) break;
    if (afterMs === null) notHealed(`round ${round}`, healLimitMs);
    else say(`round ${round}: ${faults.length - before} faults, all as wanted ${seconds(afterMs)} after the last`);
  }

  ended.abort();
  await looking;
  await cluster.stop();
  if (smallDisk !== undefined) await unmount(smallDisk.dir);
  broken.push(...findLeftovers(layout).map((leftover) => `left behind: ${leftover}`));
  const verdict = judge(looks, faults);
  const all = [...broken, ...verdict.broken];
  for (const line of summary({ ...verdict, broken: all })) say(line);
  if (all.length === 0) rmSync(dir, { recursive: true, force: true });
  else
    say(
      `the logs are in ${dir}; the same faults again: npm run soak -- --seed ${options.seed} --seconds ${options.seconds}`,
    );
  return all.length === 0 ? 0 : 1;
}

/** Injects a fault. Returns null if its target is already down. `over` resolves when a lasting fault has ended. */
function makeFault(
  cluster: RunningCluster,
  fault: Fault,
): { readonly node: string; readonly container: string | null; readonly over: Promise<void> } | null {
  if (fault.kind === 'disk full') {
    const node = cluster.nodes[1];
    return node === undefined ? null : { node: node.layout.name, container: null, over: fillDisk(node, fault.lastsMs) };
  }
  const node = cluster.nodes[fault.node];
  if (node === undefined) return null;
  const name = node.layout.name;
  if (fault.kind === 'readers') return { node: name, container: null, over: crowd(node, fault.lastsMs) };
  const [what, how] = fault.kind.split(' ') as ['agent' | 'tree' | 'knot' | 'program', 'kill' | 'stop'];
  const service = what === 'agent' || what === 'tree' ? node[what] : null;
  const containers = containersOf(cluster).filter((each) => each.name.startsWith(`${name} `));
  const hit = service === null ? containers[Math.floor(fault.pick * containers.length)] : undefined;
  const pid = service === null ? (what === 'knot' ? hit?.knot : hit?.program) : service.pid();
  if (pid === undefined || pid === null || !signalled(pid, how === 'kill' ? 'SIGKILL' : 'SIGSTOP')) return null;
  const over = how === 'kill' ? Promise.resolve() : sleep(fault.lastsMs).then(() => void signalled(pid, 'SIGCONT'));
  return { node: name, container: hit?.name ?? null, over };
}

function signalled(pid: number, signal: NodeJS.Signals): boolean {
  try {
    process.kill(pid, signal);
    return true;
  } catch {
    return false;
  }
}

/** Temporarily fills the small disk of a node. */
async function fillDisk({ layout }: RunningNode, lastsMs: number): Promise<void> {
  const file = join(layout.dir, 'filler');
  const handle = openSync(file, 'w');
  for (const size of [1024 * 1024, 4096, 1]) {
    try {
      for (const block = Buffer.alloc(size); ;) writeSync(handle, block);
    } catch {
      // ENOSPC: smaller blocks may still fit.
    }
  }
  closeSync(handle);
  await sleep(lastsMs);
  rmSync(file, { force: true });
}

/** Connections that read the largest answer of an agent again and again. */
async function crowd({ layout }: RunningNode, lastsMs: number): Promise<void> {
  const agent = new Agent({ keepAlive: true, maxSockets: readerConnections });
  const until = performance.now() + lastsMs;
  const url = `http://${layout.ip}:${layout.ports.agent}/v1/metrics.json`;
  const read = (): Promise<void> =>
    new Promise((resolve) => {
      const request = get(url, { agent, timeout: 5_000 }, (reply) => reply.resume().on('close', resolve));
      request.on('timeout', () => request.destroy());
      request.on('error', () => setTimeout(resolve, 100));
    });
  const reader = async (): Promise<void> => {
    while (performance.now() < until) await read();
  };
  await Promise.all(Array.from({ length: readerConnections }, reader));
  agent.destroy();
}

function summary({ faults, healing, broken }: Verdict): readonly string[] {
  const widest = Math.max(...healing.map(({ kind }) => kind.length), 0);
  return [
    `\n${faults} faults`,
    ...healing.map(
      ({ kind, count, medianMs, worstMs }) =>
        `  ${kind.padEnd(widest)}  ${String(count).padStart(4)} ×  containers as wanted after ${seconds(medianMs)}, at worst ${seconds(worstMs)}`,
    ),
    broken.length === 0 ? 'every promise was kept' : `${broken.length} promises were broken:`,
    ...broken.map((each) => `  ${each}`),
  ];
}

const chosen = command.parse().opts<Omit<Options, 'seed'> & { readonly seed?: number }>();
process.exitCode = await soak({ ...chosen, seed: chosen.seed ?? Math.floor(Math.random() * 0x1_0000_0000) });
