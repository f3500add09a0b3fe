import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, chownSync, closeSync, existsSync, openSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { basename, join } from 'node:path';
import { parse, stringify } from 'yaml';
import { ensureFolder, ensureText, type Owner } from '../../../src/apps/setup/files.ts';
import { type HostSetup, writeHostFiles } from '../../../src/apps/setup/host-files.ts';
import { writtenOptions } from '../../../src/cli/host/setup/written-options.ts';
import { type AgentClient, agentClient, errorOf } from '../../../src/client/agent.ts';
import { type TreeClient, treeClient } from '../../../src/lithos/tree/client.ts';
import { packageRoot } from '../../../src/native/load.ts';
import type { Network } from '../network.ts';
import { follow, type Running, succeed } from '../running.ts';
import { childrenOf, endProgram, isRunning, Machine } from './machine.ts';
import { type Answer, type AskOptions, ask } from './request.ts';
import { waitFor } from './wait.ts';

export const stellwerk: readonly string[] = [process.execPath, join(packageRoot(), 'bin', 'stellwerk.js')];
export const agentPort = 8379;

/** The agent has the capabilities and the umask of stellwerk-agent.service. */
const agentUser: Owner = { uid: 64_990, gid: 64_990 };
const capabilities = '+sys_ptrace,+dac_read_search';
const asAgent = [
  ...['sh', '-c', 'umask 027 && exec "$@"', 'sh', 'setpriv', '--no-new-privs', '--clear-groups'],
  ...[`--reuid=${agentUser.uid}`, `--regid=${agentUser.gid}`],
  ...[`--inh-caps=${capabilities}`, `--ambient-caps=${capabilities}`],
];

/** What the hosts of a cluster have in common. */
export interface Common {
  readonly dir: string;
  readonly network: Network;
  readonly token: string;
  /** The content of cluster.key for hosts that are installed from now on. */
  readonly clusterKey: string;
  readonly hosts: readonly Host[];
}

type Daemon = 'agent' | 'tree';
type Setup = Pick<HostSetup, 'keys' | 'router' | 'acme'>;
type AgentOptions = Readonly<Record<string, unknown>>;

/** One host with tree, placer, an unprivileged agent and whatever these start. */
export class Host {
  /** `rename` changes it. */
  name: string;
  /** The machine id. `reinstall` changes it. */
  id: string;
  readonly ip: string;
  /** Of the agent, for `--to`. */
  readonly addr: string;
  readonly cgroupName: string;
  /** Has the token of an administrator. */
  readonly api: AgentClient;
  readonly tree: TreeClient;
  readonly number: number;
  /** For the daemons. */
  readonly env: NodeJS.ProcessEnv = { PATH: process.env.PATH };
  readonly #common: Common;
  readonly #daemons = new Map<Daemon, ChildProcess>();
  #installed: { readonly setup: Setup; readonly agent: AgentOptions } | null = null;
  #machine: Machine | null = null;
  #placerSocket: Server | null = null;

  constructor(number: number, common: Common) {
    this.number = number;
    this.#common = common;
    this.name = `web${number}`;
    this.id = String(number).padStart(32, 'a');
    this.ip = common.network.ipOf(number);
    this.addr = `${this.ip}:${agentPort}`;
    this.cgroupName = `${basename(common.dir)}-${this.name}.slice`;
    this.api = agentClient(`http://${this.addr}`, common.token);
    this.tree = treeClient(this.path('run/tree.sock'));
  }

  /** Its folders: config, sync, lithos/{sandboxes,processes}, data/{apps,volumes,state}, storage, run, log. */
  path(...below: readonly string[]): string {
    return join(this.#common.dir, `web${this.number}`, ...below);
  }

  /** `agent`: more keys for verwalter.yaml. */
  install(setup: Setup, agent: AgentOptions): void {
    this.#installed = { setup, agent };
    const { network, token, clusterKey } = this.#common;
    const lithosMaster = this.path('lithos/master.yaml');
    for (const folder of ['lithos/processes', 'storage', 'log/verwalter'])
      ensureFolder(this.path(folder), 0o755, agentUser);
    const secrets = {
      'cluster.key': clusterKey,
      tokens: `root admin ${token}`,
      'receive.key': randomBytes(32).toString('hex'),
    };
    for (const [name, text] of Object.entries(secrets)) {
      ensureText(this.path('config', name), `${text}\n`, 0o640);
      chownSync(this.path('config', name), 0, agentUser.gid);
    }
    const master = {
      'runtime-dir': this.path('run'),
      'cgroup-name': this.cgroupName,
      'default-log-dir': this.path('log'),
      'stdio-log-dir': this.path('log/stdio'),
      'config-log-dir': this.path('log/config'),
      'control-users': [agentUser.uid],
      'log-level': 'info',
    };
    const options = {
      host: this.ip,
      hostname: this.name,
      'machine-id': this.id,
      join: [`${network.ipOf(1)}:${agentPort}`],
      ...writtenOptions,
      'cluster-key-file': this.path('config/cluster.key'),
      'token-file': this.path('config/tokens'),
      'lithos-master': lithosMaster,
      'carbon-dir': this.path('carbon'),
      'storage-dir': this.path('storage'),
      'log-dir': this.path('log/verwalter'),
      'sync-dir': this.path('sync'),
      'sync-placer': this.path('placer.sock'),
      ...agent,
    };
    ensureText(lithosMaster, stringify(master));
    ensureText(this.path('config/verwalter.yaml'), stringify(options));
    const folders = { configDir: this.path('config'), syncDir: this.path('sync'), dataDir: this.path('data') };
    writeHostFiles({ ...setup, ...folders, lithosMaster, agent: agentUser });
    appendFileSync(this.path('sync/configs/apps.yaml'), 'keep-free: 0\n');
  }

  /**
   * Cuts the power and replaces the disk with a new installation. The host keeps its name and address, gets a new
   * machine id, and joins the others at the next `switchOn`. Returns the former id, which counts until `forget`.
   */
  async reinstall(): Promise<string> {
    if (this.#installed === null) throw new Error(`${this.name} was never installed`);
    const { setup, agent } = this.#installed;
    const formerId = this.id;
    await this.switchOff();
    rmSync(this.path(), { recursive: true, force: true });
    this.id = randomBytes(16).toString('hex');
    const others = this.#common.hosts.filter((host) => host !== this).map(({ addr }) => addr);
    this.install(setup, { ...agent, ...(others.length > 0 && { join: others }) });
    return formerId;
  }

  /** Changes the host name, and restarts the agent if it runs. The machine id and `path` stay. */
  async rename(name: string): Promise<void> {
    const file = this.path('config/verwalter.yaml');
    ensureText(file, stringify({ ...parse(readFileSync(file, 'utf8')), hostname: name }));
    this.name = name;
    if (!this.hasAgent) return;
    await this.kill('agent', 'SIGTERM');
    await this.start('agent');
  }

  get machine(): Machine {
    if (this.#machine === null) throw new Error(`${this.name} is switched off`);
    return this.#machine;
  }

  get hasAgent(): boolean {
    return this.#daemons.has('agent');
  }

  /** If there is a file at `path('hosts')`, the host sees it as /etc/hosts. */
  async switchOn(): Promise<void> {
    const { network } = this.#common;
    rmSync(this.path('run'), { recursive: true, force: true });
    this.#machine = await Machine.boot(network.within(this.number));
    if (existsSync(this.path('hosts'))) await succeed(this.exec(['mount', '--bind', this.path('hosts'), '/etc/hosts']));
    network.connect(this.number, true);
    await this.#listenForPlacer();
    await Promise.all([this.start('tree'), this.start('agent')]);
  }

  /** Packets to the host are lost from now on, and all its processes end. */
  async switchOff(): Promise<void> {
    const machine = this.#machine;
    if (machine === null) return;
    this.#machine = null;
    this.#common.network.connect(this.number, false);
    this.#placerSocket?.close();
    this.#daemons.clear();
    await machine.halt();
  }

  /** Resolves when it answers. */
  async start(daemon: Daemon): Promise<void> {
    const words =
      daemon === 'tree'
        ? [...stellwerk, 'lithos', 'tree', '-C', this.path('lithos/master.yaml')]
        : [...asAgent, ...stellwerk, 'agent', '--config-dir', this.path('config')];
    const child = this.spawn(daemon, words);
    this.#daemons.set(daemon, child);
    await waitFor<unknown>(
      `the ${daemon} of ${this.name}`,
      async () => !isRunning(child) || (daemon === 'tree' ? this.tree.status() : this.get('/v1/election')),
    );
    if (!isRunning(child)) throw new Error(`the ${daemon} of ${this.name} has ended: ${this.log(daemon)}`);
  }

  async kill(daemon: Daemon, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#daemons.get(daemon);
    this.#daemons.delete(daemon);
    if (child !== undefined) await endProgram(child, signal);
  }

  /**
   * The pid of a daemon or of a container's program, for use in this process. The pids that the host itself reports are
   * valid only in its namespace.
   */
  async pidOf(name: string): Promise<number> {
    const daemon = this.#daemons.get(name as Daemon);
    if (daemon !== undefined) return childrenOf(daemon.pid)[0]!;
    const pid = (await this.tree.status()).containers.find((each) => each.name === name)?.pid;
    if (typeof pid !== 'number') throw new Error(`${name} is not running on ${this.name}`);
    return this.machine.outerPid(pid);
  }

  /** Runs a program as root on the host. */
  exec(words: readonly string[], input: string | null = ''): Running {
    return follow(this.machine.spawn(words, { env: this.env }), input);
  }

  /** Asks the agent. Throws unless the status is 200. */
  async get<T>(path: string): Promise<T> {
    const reply = await this.api.get(path);
    if (reply.status !== 200) throw new Error(`${this.name}: ${path}: ${errorOf(reply)}`);
    return reply.value as T;
  }

  /** Asks the router. */
  http(url: string, options?: AskOptions): Promise<Answer> {
    return ask(this.ip, url, options);
  }

  /** log/NAME.log: `agent`, `tree`, `placer`, `master`, a sandbox, or `stdio/SANDBOX`. */
  log(name: string): string {
    const file = this.path('log', `${name}.log`);
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  }

  /** Starts a program as root, with its output in log/NAME.log. */
  spawn(name: string, words: readonly string[], ...sockets: readonly Socket[]): ChildProcess {
    const log = openSync(this.path('log', `${name}.log`), 'a');
    const child = this.machine.spawn(words, { stdio: ['ignore', log, log, ...sockets], env: this.env });
    closeSync(log);
    return child;
  }

  /** Does the work of stellwerk-sync.socket: starts one placer at a time, as root. */
  async #listenForPlacer(): Promise<void> {
    const words = [...stellwerk, 'sync', 'place', '--config-dir', this.path('config')];
    let previous: Promise<unknown> = Promise.resolve();
    this.#placerSocket = createServer({ pauseOnConnect: true }, (socket) => {
      previous = previous.then(() => {
        const placer = this.#machine && this.spawn('placer', words, socket);
        socket.destroy();
        return placer && once(placer, 'exit');
      });
    }).listen(this.path('placer.sock'));
    await once(this.#placerSocket, 'listening');
    chownSync(this.path('placer.sock'), agentUser.uid, agentUser.gid);
  }
}
