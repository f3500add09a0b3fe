import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { AppView } from '../../../src/apps/model/api.ts';
import type { RouterSettings } from '../../../src/apps/model/host-settings.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { findProgram } from '../../../src/apps/setup/find-program.ts';
import { newAppKeys } from '../../../src/apps/setup/keys.ts';
import type { ClientReply } from '../../../src/client/agent.ts';
import { besideService, findHierarchies } from '../../../src/lithos/instance/cgroups.ts';
import { Network } from '../network.ts';
import { follow, type Running } from '../running.ts';
import { type SampleOptions, writeSample } from '../sample.ts';
import { Host, stellwerk } from './host.ts';
import { type Load, startLoad } from './load.ts';
import { waitFor } from './wait.ts';

export interface StartOptions {
  /** Default: apps.test. Null: the cluster has none. */
  readonly domain?: string | null;
  /** Null: no router. */
  readonly router?: Partial<RouterSettings> | null;
  /** Default: a closed port of the host itself. */
  readonly acme?: { readonly url: string; readonly roots?: string };
  /** More keys for verwalter.yaml. */
  readonly agent?: Readonly<Record<string, unknown>>;
  /** Can change the files of a host before it is switched on. */
  readonly prepare?: (host: Host) => void;
}

export interface RunOptions {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** Null: standard input stays open. */
  readonly input?: string | null;
  /** Values of `--to`. Default: the first host whose agent runs. */
  readonly to?: readonly string[];
}

const packages = { ip: 'iproute2', nginx: 'nginx', busybox: 'busybox', setpriv: 'util-linux', perl: 'perl-base' };

/** Why a cluster cannot run here; null: it can. */
export function clusterObstacle(): string | null {
  if (process.getuid?.() !== 0) return 'it needs root';
  const missing = Object.entries(packages).flatMap(([program, name]) => (findProgram(program) === null ? [name] : []));
  return missing.length === 0 ? null : `programs are missing (apt-get install ${missing.join(' ')})`;
}

/** Hosts that are set up for apps, for the benchmark and the tests. They have no route out of their own network. */
export class DeployCluster {
  readonly dir = mkdtempSync(join(tmpdir(), 'deploy-'));
  /** Its host 0 is the user's computer. */
  readonly network: Network;
  readonly hosts: readonly Host[];
  readonly token = randomBytes(20).toString('hex');
  /** Whoever changes the key of the hosts sets it, for hosts that are reinstalled later. */
  clusterKey = randomBytes(32).toString('hex');
  /** Of the user. It has the token of an administrator and a key that may upload. */
  readonly home = join(this.dir, 'home');
  readonly #commands: ChildProcess[] = [];
  readonly #loads: Load[] = [];
  readonly #isInMemory: boolean;

  /** Creates the network. Call `stop` even if `start` fails. */
  constructor(hosts = 3, storage: 'disk' | 'memory' = 'disk') {
    this.#isInMemory = storage === 'memory';
    if (this.#isInMemory) execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', this.dir]);
    chmodSync(this.dir, 0o755);
    this.network = new Network(hosts);
    this.hosts = Array.from({ length: hosts }, (_, index) => new Host(index + 1, this));
  }

  /** Resolves when the hosts know each other, the leader and the domain. */
  async start({ domain = 'apps.test', router = {}, acme, agent = {}, prepare }: StartOptions = {}): Promise<void> {
    const keys = newAppKeys();
    ensureText(join(this.home, '.ssh/id_ed25519'), keys.deploy, 0o600);
    ensureText(join(this.home, '.config/stellwerk/tokens'), `root admin ${this.token}\n`, 0o600);
    const usual: RouterSettings = { nginx: findProgram('nginx') ?? '', http: 80, https: 443, trusted_proxies: [] };
    const setup = {
      keys,
      acme: acme ?? { url: 'https://127.0.0.1:9/directory' },
      ...(router && { router: { ...usual, ...router } }),
    };
    for (const host of this.hosts) {
      host.install(setup, { 'expected-peers': this.hosts.length, ...agent });
      prepare?.(host);
    }
    await Promise.all(this.hosts.map((host) => host.switchOn()));
    for (const host of this.hosts) {
      await waitFor(`the shares of all hosts on ${host.name}`, async () => {
        const { nodes } = await host.get<{ readonly nodes: readonly string[] }>('/v1/sync');
        return nodes.length === this.hosts.length;
      });
    }
    await this.leader();
    if (domain === null) return;
    await waitFor(
      'the domain',
      async () => (await this.act('hosts', { action: 'domain', name: domain })).status === 200,
    );
  }

  /** By its number from 1, or by its name. */
  host(which: number | string): Host {
    const host = this.hosts.find(({ number, name }) => which === number || which === name);
    if (host === undefined) throw new Error(`there is no host ${which}`);
    return host;
  }

  /** The first host whose agent runs. */
  get entry(): Host {
    return this.hosts.find(({ hasAgent }) => hasAgent) ?? this.host(1);
  }

  /** Waits until all running agents name the same one of them. */
  leader(): Promise<Host> {
    return waitFor('a leader', async () => {
      const running = this.hosts.filter(({ hasAgent }) => hasAgent);
      const views = await Promise.all(
        running.map((host) => host.get<{ readonly leaderId: string | null }>('/v1/election')),
      );
      return running.find(({ id }) => views.every(({ leaderId }) => leaderId === id));
    });
  }

  /** Waits for the scheduler's answer. */
  act(role: string, button: object): Promise<ClientReply> {
    return this.entry.api.post('/v1/wait_action', { button: { role, ...button } }, { timeoutMs: 70_000 });
  }

  app(name: string): Promise<AppView> {
    return this.entry.get(`/v1/apps/${name}`);
  }

  /** Writes or changes the sample project with this name, and returns its folder. */
  sample(name: string, options?: SampleOptions): string {
    return writeSample(join(this.home, name), options);
  }

  /** Runs `stellwerk` on the user's computer. */
  run([command = '', ...words]: readonly string[], { to = [this.entry.addr], ...options }: RunOptions = {}): Running {
    const subcommand = command === 'sync' ? words.splice(0, 1) : [];
    return this.exec(
      [...stellwerk, command, ...subcommand, ...to.flatMap((addr) => ['--to', addr]), ...words],
      options,
    );
  }

  /** Runs any program on the user's computer. */
  exec(words: readonly string[], { cwd = this.home, env, input }: Omit<RunOptions, 'to'> = {}): Running {
    const [program = '', ...rest] = [...this.network.within(0), ...words];
    const child = spawn(program, rest, { cwd, env: { PATH: process.env.PATH, HOME: this.home, USER: 'anna', ...env } });
    this.#commands.push(child);
    return follow(child, input);
  }

  /** Sends `rate` requests per second through the routers of these hosts. */
  load(url: string, rate: number, hosts: readonly Host[] = this.hosts): Load {
    const load = startLoad({ ips: hosts.map(({ ip }) => ip), url, rate });
    this.#loads.push(load);
    return load;
  }

  /** The end of each daemon's log, to explain a failure. */
  logs(): string {
    const names = ['agent', 'tree', 'placer', 'master'];
    return this.hosts
      .flatMap((host) => names.map((name) => `--- ${host.name} ${name}\n${host.log(name).slice(-2000)}`))
      .join('');
  }

  /** Removes everything. With the variable KEEP_NODES, the folder stays. */
  async stop(): Promise<void> {
    for (const command of this.#commands) command.kill('SIGKILL');
    await Promise.all(this.#loads.map((load) => load.stop()));
    await Promise.all(this.hosts.map((host) => host.switchOff()));
    this.network.remove();
    if (this.#isInMemory && process.env.KEEP_NODES === undefined) execFileSync('umount', ['-l', this.dir]);
    if (process.env.KEEP_NODES === undefined) rmSync(this.dir, { recursive: true, force: true });
    const hierarchies = findHierarchies(
      readFileSync('/proc/self/mountinfo', 'utf8'),
      readFileSync('/proc/self/cgroup', 'utf8'),
    );
    await waitFor('the removal of the cgroups', async () => {
      for (const { own } of hierarchies.map(besideService))
        for (const { cgroupName } of this.hosts) removeCgroup(join(own, cgroupName));
      return true;
    });
  }
}

function removeCgroup(folder: string): void {
  if (!existsSync(folder)) return;
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(join(folder, entry.name));
  rmdirSync(folder);
}
