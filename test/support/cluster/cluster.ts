import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { ensureText } from '../../../src/apps/setup/files.ts';
import type { NetworkKind } from '../../../src/cluster/network-timing.ts';
import { clearTextEnv, Network, type NetworkOptions } from '../network.ts';
import { follow, type Running } from '../running.ts';
import { type Medium, type Scratch, scratchFolder } from '../scratch.ts';
import { missingPrograms, type Program } from '../skipped.ts';
import { networkFor } from '../timing.ts';
import { type UntilOptions, until, untilPasses } from '../until.ts';
import { removeSlice } from './cgroups.ts';
import { Host } from './host.ts';

export interface ClusterOptions {
  /** The host names are this text and a number. Default: n. */
  readonly names?: string;
  /** Default: `usualMedium`. */
  readonly storage?: Medium | undefined;
  readonly network?: NetworkOptions;
}

export interface ExecOptions {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** Null: standard input stays open. */
  readonly input?: string | null;
  /** The number of the host whose network the program uses. Default: 0, the user's computer. */
  readonly on?: number;
}

/** Why hosts in namespaces cannot run here, or why these programs cannot; null: they can. */
export function hostsObstacle(...programs: readonly Program[]): string | null {
  return process.getuid?.() === 0 ? missingPrograms('ip', 'nsenter', 'unshare', ...programs) : 'it needs root';
}

/**
 * Hosts with real daemons in their own network, pid and mount namespaces, for tests and benchmarks. Folders, addresses
 * and cgroups are unique on the machine, so several clusters can run side by side.
 */
export class Cluster<Member extends Host = Host> {
  readonly dir: string;
  /** Its host 0 is the user's computer. */
  readonly network: Network;
  readonly hosts: readonly Member[];
  readonly token = randomBytes(20).toString('hex');
  /** Whoever changes the key of the hosts sets it, for hosts that are installed later. */
  clusterKey = randomBytes(32).toString('hex');
  /** The `--network` of the agents. A test about timing sets it to `lan`, before the hosts are installed or started. */
  timing: NetworkKind;
  /** Of the user. It has the token of an administrator. */
  readonly home: string;
  /** The scheduler, templates and metadata of all hosts that have no config folder of their own. */
  readonly configDir: string;
  readonly #commands: ChildProcess[] = [];
  readonly #scratch: Scratch;

  /** Creates the network and the hosts, which are empty and switched off. Call `stop` in any case. */
  constructor(hosts: number, { names = 'n', storage, network }: ClusterOptions = {}) {
    this.#scratch = scratchFolder('cluster-', storage);
    this.dir = this.#scratch.dir;
    this.home = join(this.dir, 'home');
    this.configDir = join(this.dir, 'config');
    ensureText(join(this.home, '.config/stellwerk/tokens'), `root admin ${this.token}\n`, 0o600);
    this.timing = networkFor(hosts);
    this.network = new Network(hosts, network);
    this.hosts = Array.from({ length: hosts }, (_, index) => this.newHost(index + 1, `${names}${index + 1}`));
  }

  protected newHost(number: number, name: string): Member {
    return new Host(number, name, this) as Member;
  }

  /** Resolves when the daemons of all hosts answer. */
  async switchOn(): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.switchOn()));
  }

  /** By its number from 1, or by its name. */
  host(which: number | string): Member {
    const host = this.hosts.find(({ number, name }) => which === number || which === name);
    if (host === undefined) throw new Error(`there is no host ${which}`);
    return host;
  }

  /** The first host whose agent runs. */
  get entry(): Member {
    return this.hosts.find(({ hasAgent }) => hasAgent) ?? this.host(1);
  }

  /** Waits until all running agents name the same one of them. */
  leader(): Promise<Member> {
    return this.until('a leader', async () => {
      const running = this.hosts.filter(({ hasAgent }) => hasAgent);
      const views = await Promise.all(
        running.map((host) => host.get<{ readonly leaderId: string | null }>('/v1/election')),
      );
      return running.find(({ id }) => views.every(({ leaderId }) => leaderId === id));
    });
  }

  /** Returns the first truthy result. An error counts as "not yet", and a failure shows the logs. */
  until<T>(what: string, probe: () => T | Promise<T>, options?: UntilOptions) {
    return until(probe, { retryErrors: true, ...this.#waiting(what, options) });
  }

  /** Returns the first result of `check` that is not an error. */
  untilPasses<T>(what: string, check: () => T | Promise<T>, options?: UntilOptions): Promise<T> {
    return untilPasses(check, this.#waiting(what, options));
  }

  /** Each probe costs the daemons CPU time, which other clusters need. */
  #waiting(what: string, options: UntilOptions = {}): UntilOptions {
    const spares = options.intervalMs === undefined;
    return { what, limitMs: 120_000, intervalMs: 200, spares, tell: () => this.logs(), ...options };
  }

  /** Runs a program as the user. It ends with the cluster at the latest. */
  exec(words: readonly string[], { cwd = this.home, env, input, on = 0 }: ExecOptions = {}): Running {
    const [program = '', ...rest] = [...this.network.within(on), ...words];
    const child = spawn(program, rest, {
      cwd,
      env: { PATH: process.env.PATH, HOME: this.home, USER: 'anna', ...clearTextEnv, ...env },
    });
    this.#commands.push(child);
    return follow(child, input);
  }

  /** The end of each daemon's log, to explain a failure. */
  logs(): string {
    const names = ['agent', 'tree', 'placer', 'keeper', 'master'];
    return this.hosts
      .flatMap((host) => names.map((name) => ({ title: `${host.name} ${name}`, text: host.log(name).slice(-2000) })))
      .flatMap(({ title, text }) => (text === '' ? [] : `--- ${title}\n${text}`))
      .join('');
  }

  /** Removes everything, and throws if a cgroup stays in use. With the variable KEEP_NODES, the folder stays. */
  async stop(): Promise<void> {
    for (const command of this.#commands) command.kill('SIGKILL');
    await Promise.all(this.hosts.map((host) => host.switchOff()));
    this.network.remove();
    if (process.env.KEEP_NODES === undefined) this.#scratch.remove();
    await this.untilPasses('the removal of the cgroups', () => {
      for (const { cgroupName } of this.hosts) removeSlice(cgroupName);
    });
  }
}
