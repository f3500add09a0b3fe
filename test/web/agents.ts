import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../support/free-port.ts';
import { node } from '../support/node.ts';
import { networkFor } from '../support/timing.ts';
import { until } from '../support/until.ts';

const root = join(import.meta.dirname, '..', '..');
export const token = 'a-token-of-the-test';

export interface TestAgent {
  readonly origin: string;
  readonly hostname: string;
  get(path: string): Promise<unknown>;
  reload(): void;
  /** Kills the agent, like a power failure. */
  kill(): Promise<void>;
}

export interface TestAgents {
  readonly all: readonly TestAgent[];
  /** Agent N reads N/master.yaml in it, as soon as the file exists, and finds the tree of its host there. */
  readonly folder: string;
  /** Pid of the program that exports metrics. */
  readonly programPid: number;
  readonly clusterKey: Buffer;
  /** Starts an agent again that was killed. */
  restart(index: number): Promise<void>;
  stop(): Promise<void>;
}

/**
 * Real agents of one cluster on 127.0.0.1, 127.0.0.2 …, and a program that exports metrics to them. Each agent gets a
 * copy of the configuration folder `config` and the options `more`.
 */
export async function startAgents(
  hostnames: readonly string[],
  config?: string,
  more: readonly string[] = [],
  moreOfFirst: readonly string[] = [],
): Promise<TestAgents> {
  const optionsOf = (index: number) => [
    '--network',
    networkFor(hostnames.length),
    ...more,
    ...(index === 0 ? moreOfFirst : []),
  ];
  const folder = mkdtempSync(join(tmpdir(), 'cantal-pages-'));
  writeFileSync(join(folder, 'token'), `${token}\n`);
  // Without a key, agents do not forward actions to the leader.
  const clusterKey = randomBytes(32);
  writeFileSync(join(folder, 'key'), `${clusterKey.toString('hex')}\n`, { mode: 0o600 });
  const children: ChildProcess[] = [];
  const port = await freePort();
  const program = spawn(process.execPath, [join(import.meta.dirname, 'exporting.mjs')], {
    env: { ...process.env, CANTAL_PATH: join(folder, 'app'), CANTAL_APPNAME: 'shop' },
    stdio: 'inherit',
  });
  children.push(program);
  const stop = async () => {
    await Promise.all(children.map(ended));
    rmSync(folder, { recursive: true, force: true });
  };
  try {
    const all: TestAgent[] = [];
    for (const [index, hostname] of hostnames.entries()) {
      if (config !== undefined) cpSync(config, join(folder, String(index + 1), 'config'), { recursive: true });
      const { child, agent } = startAgent(folder, index + 1, hostname, port, optionsOf(index));
      children.push(child);
      await answers(agent, join(folder, `${index + 1}.log`), child);
      all.push(agent);
    }
    await until(
      async () => {
        const peers = await Promise.all(all.map((agent) => agent.get('/all_peers') as Promise<{ peers: unknown[] }>));
        return peers.every((each) => each.peers.length === all.length - 1);
      },
      { what: 'they know each other' },
    );
    await until(
      async () => {
        const found = await Promise.all(all.map((agent) => agent.get('/v1/metrics?pattern=^requests$')));
        return found.every((each) => (each as { metrics: unknown[] }).metrics.length > 0);
      },
      { what: 'they have the figures of the program' },
    );
    const restart = async (index: number): Promise<void> => {
      const { child, agent } = startAgent(folder, index + 1, hostnames[index] ?? '', port, optionsOf(index));
      children.push(child);
      await answers(agent, join(folder, `${index + 1}.log`), child);
    };
    return { all, folder, programPid: program.pid ?? 0, clusterKey, restart, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** For tests that are not about elections, which a browser beside other tests can cause. The first agent always leads. */
export function startLedAgents(hostnames: readonly string[], config: string): Promise<TestAgents> {
  return startAgents(hostnames, config, ['--expected-peers', String(hostnames.length)], ['--debug-force-leader']);
}

/**
 * An agent that only monitors and is in no cluster. If possible, it runs as a user without access to other users'
 * processes.
 */
export async function startAlone(): Promise<TestAgent> {
  const folder = mkdtempSync(join(tmpdir(), 'cantal-alone-'));
  const port = await freePort();
  const nobody = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534, cwd: '/' } : {};
  const child = spawn(
    process.execPath,
    [
      ...[join(root, 'bin', 'stellwerk.js'), 'cantal', 'agent', '--interval', '500', '--port', String(port)],
      ...['--config-dir', join(folder, 'config'), '--node-name', 'alone'],
    ],
    { ...nobody, env: { ...process.env, CANTAL_LOG: 'error' }, stdio: ['ignore', 'ignore', 'pipe'] },
  );
  const agent = agentOf(child, `http://127.0.0.1:${port}`, 'alone', join(folder, 'log'), null);
  const kill = async () => {
    await agent.kill();
    rmSync(folder, { recursive: true, force: true });
  };
  try {
    await answers(agent, join(folder, 'log'), child);
  } catch (error) {
    await kill();
    throw error;
  }
  return { ...agent, kill };
}

/** An agent without tokens refuses requests with one. */
function agentOf(
  child: ChildProcess,
  origin: string,
  hostname: string,
  log: string,
  secret: string | null = token,
): TestAgent {
  const lines: Buffer[] = [];
  child.stderr?.on('data', (chunk: Buffer) => {
    lines.push(chunk);
    writeFileSync(log, Buffer.concat(lines));
  });
  return {
    origin,
    hostname,
    async get(path) {
      const headers: Record<string, string> = secret === null ? {} : { authorization: `Bearer ${secret}` };
      return (await fetch(origin + path, { headers })).json();
    },
    reload: () => void child.kill('SIGHUP'),
    kill: () => ended(child),
  };
}

function startAgent(folder: string, number: number, hostname: string, port: number, more: readonly string[]) {
  const own = join(folder, String(number));
  mkdirSync(join(own, 'carbon'), { recursive: true });
  const origin = `http://127.0.0.${number}:${port}`;
  const child = spawn(
    'setpriv',
    [
      ...['--pdeathsig', 'KILL', ...node],
      ...[join(root, 'bin', 'stellwerk.js'), 'agent', '--interval', '500', '--log-level', 'error'],
      ...['--host', `127.0.0.${number}`, '--port', String(port), '--hostname', hostname],
      ...['--machine-id', String(number).padStart(32, '0'), '--cluster-name', 'pages'],
      ...['--join', `127.0.0.1:${port}`, '--token-file', join(folder, 'token')],
      ...['--cluster-key-file', join(folder, 'key')],
      ...['--config-dir', join(own, 'config'), '--carbon-dir', join(own, 'carbon')],
      ...['--storage-dir', join(own, 'storage'), '--log-dir', join(own, 'log')],
      ...['--lithos-master', join(own, 'master.yaml'), ...more],
    ],
    // In a session of its own, it gets its share of the CPU beside browsers and builds, and its heartbeats are on time.
    { stdio: ['ignore', 'ignore', 'pipe'], detached: true },
  );
  return { child, agent: agentOf(child, origin, hostname, join(folder, `${number}.log`)) };
}

async function answers(agent: TestAgent, log: string, child: ChildProcess): Promise<void> {
  await until(
    async () => {
      if (child.exitCode !== null) throw new Error(`the agent ended: ${readFileSync(log, 'utf8')}`);
      const status = (await agent.get('/status').catch(() => null)) as { health: { scans: number } } | null;
      return (status?.health.scans ?? 0) >= 3;
    },
    { what: `the agent at ${agent.origin} answers` },
  );
}

async function ended(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exit = once(child, 'exit');
  child.kill('SIGKILL');
  await exit;
}
