import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, copyFileSync, mkdirSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { agentClient } from '../../../src/client/agent.ts';
import type { NetworkKind } from '../../../src/cluster/network-timing.ts';
import { clearTextEnv, type Network } from '../network.ts';
import { networkFor } from '../timing.ts';
import { stellwerk } from './host.ts';

export interface ClusterOptions {
  /** An empty folder. */
  readonly dir: string;
  readonly nodes: number;
  readonly port: number;
  /** Default: addresses of the loopback interface. */
  readonly network?: Network;
  /** The `--network` of the agents, for a test about timing. */
  readonly timing?: NetworkKind;
  /** Runs agents and commands as this user. */
  readonly uid?: number;
}

export interface Ended {
  readonly code: number | null;
  readonly output: string;
}

export type Running = Promise<Ended> & { readonly child: ChildProcess };

/** Real agents with shares, for the benchmark and the tests of sync. Nodes are numbered from 1. */
export class SyncCluster {
  readonly dir: string;
  readonly all: readonly number[];
  /** The private key whose public key is keys/ci.key on all nodes. */
  readonly keyFile: string;
  readonly clusterKey = randomBytes(32);
  readonly token = randomBytes(16).toString('hex');
  readonly #options: ClusterOptions;
  readonly #agents = new Map<number, ChildProcess>();
  readonly #commands = new Set<ChildProcess>();

  constructor(options: ClusterOptions) {
    this.#options = options;
    this.dir = options.dir;
    this.all = Array.from({ length: options.nodes }, (_, index) => index + 1);
    this.keyFile = this.newKey('ci');
    writeFileSync(join(this.dir, 'token'), `${this.token}\n`, { mode: 0o600 });
    writeFileSync(join(this.dir, 'key'), `${this.clusterKey.toString('hex')}\n`, { mode: 0o600 });
    for (const node of this.all) {
      for (const folder of ['sync/configs', 'sync/keys', 'config/scheduler/v1'])
        mkdirSync(this.path(node, folder), { recursive: true, mode: 0o755 });
      copyFileSync(`${this.keyFile}.pub`, this.path(node, 'sync/keys/ci.key'));
      writeFileSync(
        this.path(node, 'config/scheduler/v1/main.lua'),
        'return { scheduler = function(input) return { schedule = { vars = { images = input.images } } } end }\n',
      );
    }
    if (options.uid !== undefined) execFileSync('chown', ['-R', `${options.uid}:${options.uid}`, this.dir]);
  }

  newKey(name: string, passphrase = ''): string {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', passphrase, '-f', join(this.dir, name)]);
    return join(this.dir, name);
  }

  /** The image /SHARE/NAME of a node is at path(node, '/SHARE/NAME'). */
  path(node: number, below: string): string {
    return join(this.dir, `node${node}`, below);
  }

  ip(node: number): string {
    return this.#options.network?.ipOf(node) ?? `127.0.0.${node}`;
  }

  addr(node: number): string {
    return `${this.ip(node)}:${this.#options.port}`;
  }

  share(name: string, more = '', nodes: readonly number[] = this.all): void {
    for (const node of nodes) {
      const text = `directory: ${this.path(node, name)}\nupload-keys: [ci]\nkeep-free: 0\n${more}`;
      writeFileSync(this.path(node, `sync/configs/${name}.yaml`), text, { mode: 0o644 });
    }
  }

  #spawn(host: number, words: readonly string[], output: 'pipe' | number, env: NodeJS.ProcessEnv = {}): ChildProcess {
    const { network, uid } = this.#options;
    const [program = '', ...rest] = [...(network?.within(host) ?? []), ...stellwerk, ...words];
    return spawn(program, rest, {
      stdio: ['ignore', output, output],
      uid,
      gid: uid,
      cwd: this.dir,
      env: { PATH: process.env.PATH, HOME: this.dir, ...clearTextEnv, ...env },
    });
  }

  /** Resolves when the agents answer. */
  async start(nodes: readonly number[] = this.all, more: readonly string[] = []): Promise<void> {
    for (const node of nodes) {
      const options = {
        host: this.ip(node),
        port: String(this.#options.port),
        hostname: `node${node}`,
        'machine-id': String(node).padStart(32, '0'),
        join: this.addr(1),
        network: this.#options.timing ?? networkFor(this.all.length),
        'token-file': join(this.dir, 'token'),
        'cluster-key-file': join(this.dir, 'key'),
        'lithos-master': this.path(node, 'master.yaml'),
        ...Object.fromEntries(
          ['config', 'carbon', 'storage', 'log', 'sync'].map((name) => [`${name}-dir`, this.path(node, name)]),
        ),
      };
      const log = openSync(this.path(node, 'agent.log'), 'a');
      this.#agents.set(
        node,
        this.#spawn(
          node,
          [
            'agent',
            '--no-process-metrics',
            ...Object.entries(options).flatMap(([name, value]) => [`--${name}`, value]),
            ...more,
          ],
          log,
        ),
      );
      closeSync(log);
    }
    for (const node of nodes)
      await this.#until(node, 'does not answer', () => this.get(node, '/v1/sync').then(() => true));
  }

  /** Resolves when all running agents know that the others are alive and have shares. */
  async settled(): Promise<void> {
    for (const node of this.#agents.keys()) {
      await this.#until(node, 'does not know all hosts', async () => {
        const { nodes } = await this.get<{ readonly nodes: readonly string[] }>(node, '/v1/sync');
        return [...this.#agents.keys()].every((other) => nodes.includes(`node${other}`));
      });
    }
  }

  /** Waits for the election. */
  async leader(): Promise<number> {
    let leader = 0;
    await this.#until(1, 'has no leader', async () => {
      leader = Number((await this.get<{ readonly leaderId: string | null }>(1, '/v1/election')).leaderId);
      return leader > 0;
    });
    return leader;
  }

  async #until(node: number, failure: string, holds: () => Promise<boolean>): Promise<void> {
    for (const endMs = Date.now() + 90_000; !(await holds().catch(() => false)); await sleep(100)) {
      if (Date.now() < endMs && this.#agents.get(node)?.exitCode === null) continue;
      throw new Error(`node${node} ${failure}: ${readFileSync(this.path(node, 'agent.log'), 'utf8')}`);
    }
  }

  async get<T>(node: number, path: string): Promise<T> {
    return (await agentClient(`http://${this.addr(node)}`, this.token).get(path)).value as T;
  }

  /** Runs `stellwerk` on the uploader's host. */
  run(words: readonly string[], env: NodeJS.ProcessEnv = {}): Running {
    const child = this.#spawn(0, words, 'pipe', env);
    const chunks: Buffer[] = [];
    for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk: Buffer) => chunks.push(chunk));
    this.#commands.add(child);
    return Object.assign(
      once(child, 'close').then(([code]) => ({ code, output: Buffer.concat(chunks).toString() })),
      { child },
    );
  }

  /** Through node 1, unless `more` names others. */
  push(folder: string, path: string, ...more: readonly string[]): Running {
    return this.run([
      'sync',
      'push',
      `${folder}:${path}`,
      '-i',
      this.keyFile,
      ...(more.includes('--to') ? [] : ['--to', this.addr(1)]),
      ...more,
    ]);
  }

  agentPid(node: number): number {
    const pid = this.#agents.get(node)?.pid;
    if (pid === undefined) throw new Error(`node${node} is not running`);
    return pid;
  }

  /** The only child of an agent. Null: it is not running. */
  placerPid(node: number): number | null {
    const parent = this.agentPid(node);
    const isChild = (pid: string): boolean => {
      try {
        return readFileSync(`/proc/${pid}/status`, 'utf8').includes(`\nPPid:\t${parent}\n`);
      } catch {
        return false;
      }
    };
    return Number(readdirSync('/proc').find(isChild)) || null;
  }

  async kill(node: number, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const agent = this.#agents.get(node);
    this.#agents.delete(node);
    if (agent?.kill(signal)) await once(agent, 'exit');
  }

  async stop(): Promise<void> {
    for (const command of this.#commands) command.kill('SIGKILL');
    await Promise.all(this.all.map((node) => this.kill(node, 'SIGTERM')));
  }
}
