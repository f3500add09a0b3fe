import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, chownSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { parse, stringify } from 'yaml';
import { ensureFile, ensureText, type Owner } from '../../../src/apps/setup/files.ts';
import type { HostSetup } from '../../../src/apps/setup/host-files.ts';
import { type Keeper, keeperSocketOf } from '../../../src/apps/storage/model/keeper-api.ts';
import { keeperClient } from '../../../src/apps/storage/pool/client.ts';
import { writtenOptions } from '../../../src/cli/host/setup/written-options.ts';
import { tunnelInterface } from '../../../src/lithos/tunnel/api.ts';
import { newTunnelKey, tunnelKeyFile } from '../../../src/lithos/tunnel/keys.ts';
import { succeed } from '../running.ts';
import { Host } from './host.ts';
import { endProgram, isRunning } from './machine.ts';
import { createTestPool, detachPool, type TestPool } from './pool.ts';

/** The agent has the capabilities and the umask of stellwerk-agent.service. */
const agentUser: Owner = { uid: 64_990, gid: 64_990 };
const capabilities = '+sys_ptrace,+dac_read_search';
const asAgent = [
  ...['sh', '-c', 'umask 027 && exec "$@"', 'sh', 'setpriv', '--no-new-privs', '--clear-groups'],
  ...[`--reuid=${agentUser.uid}`, `--regid=${agentUser.gid}`],
  ...[`--inh-caps=${capabilities}`, `--ambient-caps=${capabilities}`],
];

export interface Installation extends Pick<HostSetup, 'keys' | 'router' | 'tunnel' | 'acme'> {
  /** More keys for verwalter.yaml. */
  readonly options: Readonly<Record<string, unknown>>;
  readonly writeHostFiles: (setup: HostSetup) => unknown;
}

/**
 * A host that is set up for apps, with a placer and an unprivileged agent. It has its own config folder, and the folders
 * sync and data/{apps,volumes,state}.
 */
export class AppHost extends Host {
  #installation: Installation | null = null;
  #placerSocket: Server | null = null;
  #pool: TestPool | 'none' | null = null;
  #keeper: ChildProcess | null = null;
  #wireGuard: ChildProcess | null = null;
  /** Answers after `addKeeper`. */
  readonly keeper: Keeper = keeperClient(keeperSocketOf(this.path('run/tree.sock')));

  /** From the next boot on, the host has a keeper. Its pool is also mounted in the namespace of the test. */
  async addKeeper(pool: TestPool | 'none'): Promise<void> {
    this.#pool = pool;
    if (pool !== 'none') await createTestPool(this.path('data/volumes'), pool);
  }

  /** Resolves when it answers. */
  async startKeeper(): Promise<void> {
    const options = ['--lithos-master', this.path('lithos/master.yaml'), '--machine-id', this.id];
    const child = this.spawn('keeper', [...this.program, 'pool', 'keep', ...options]);
    this.#keeper = child;
    await this.cluster.until(`the keeper of ${this.name}`, () => !isRunning(child) || this.keeper.list());
    if (!isRunning(child)) throw new Error(`the keeper of ${this.name} has ended: ${this.log('keeper')}`);
  }

  async killKeeper(): Promise<void> {
    if (this.#keeper !== null) await endProgram(this.#keeper, 'SIGKILL');
  }

  /** Like the package, it also restarts the keeper. */
  override async installVersion(checkout: string): Promise<void> {
    await super.installVersion(checkout);
    if (!this.isOn || this.#keeper === null) return;
    await endProgram(this.#keeper, 'SIGTERM');
    await this.startKeeper();
  }

  /** Call it when the host is switched off. */
  detachPool(): void {
    if (this.#pool !== null) detachPool(this.path('data/volumes'));
  }

  install(installation: Installation): void {
    this.#installation = installation;
    const { options } = installation;
    this.writeFiles({ 'control-users': [agentUser.uid] });
    ensureText(this.path('config/receive.key'), `${randomBytes(32).toString('hex')}\n`, 0o640);
    for (const folder of ['lithos/processes', 'storage', 'log/verwalter'])
      chownSync(this.path(folder), agentUser.uid, agentUser.gid);
    for (const name of ['cluster.key', 'tokens', 'receive.key']) chownSync(this.path('config', name), 0, agentUser.gid);
    const usual = { host: this.ip, join: [this.seed], 'sync-placer': this.path('placer.sock') };
    ensureText(
      this.path('config/verwalter.yaml'),
      stringify({ ...writtenOptions, ...this.ownOptions(), ...usual, ...options }),
    );
    this.#writeHostFiles(installation);
    appendFileSync(this.path('sync/configs/apps.yaml'), 'keep-free: 0\n');
  }

  #writeHostFiles({ options: _, writeHostFiles, ...setup }: Installation): void {
    const lithosMaster = this.path('lithos/master.yaml');
    if (setup.tunnel) ensureFile(tunnelKeyFile(lithosMaster), newTunnelKey(), 0o600);
    const folders = { configDir: this.path('config'), syncDir: this.path('sync'), dataDir: this.path('data') };
    writeHostFiles({ ...setup, ...folders, lithosMaster, agent: agentUser });
  }

  /** Does to a running host what `setup --tunnel` does. */
  async addTunnel(): Promise<void> {
    if (this.#installation === null) throw new Error(`${this.name} was never installed`);
    this.#installation = { ...this.#installation, tunnel: true };
    this.#writeHostFiles(this.#installation);
    await this.startWireGuard();
    process.kill(await this.pidOf('agent'), 'SIGHUP');
  }

  /** Does the work of stellwerk-tunnel.service. */
  async startWireGuard(): Promise<void> {
    if (existsSync('/sys/module/wireguard')) return;
    await succeed(this.exec(['sh', '-c', 'mkdir -p /run/wireguard && mount -t tmpfs tmpfs /run/wireguard']));
    this.#wireGuard = this.spawn('wireguard', ['wireguard-go', '--foreground', tunnelInterface]);
  }

  /** Removes the interface, as a crash of wireguard-go does. */
  async killWireGuard(): Promise<void> {
    if (this.#wireGuard !== null) await endProgram(this.#wireGuard, 'SIGKILL');
  }

  /**
   * Cuts the power and replaces the disk with a new installation. The host keeps its name and address, gets a new
   * machine id, and joins the others at the next `switchOn`. Returns the former id, which counts until `forget`.
   */
  async reinstall(): Promise<string> {
    const [installation, formerId] = [this.#installation, this.id];
    if (installation === null) throw new Error(`${this.name} was never installed`);
    await this.switchOff();
    this.detachPool();
    rmSync(this.path(), { recursive: true, force: true });
    this.id = randomBytes(16).toString('hex');
    const others = this.cluster.hosts.filter((host) => host !== this).map(({ addr }) => addr);
    this.install({ ...installation, options: { ...installation.options, ...(others.length > 0 && { join: others }) } });
    if (this.#pool !== null) await this.addKeeper(this.#pool);
    return formerId;
  }

  /** Changes the host name, and restarts the agent if it runs. The machine id and `path` stay. */
  async rename(name: string): Promise<void> {
    const file = this.path('config/verwalter.yaml');
    ensureText(file, stringify({ ...parse(readFileSync(file, 'utf8')), hostname: name }));
    this.name = name;
    if (this.hasAgent) await this.restartAgent();
  }

  protected override agentCommand(): readonly string[] {
    return [...asAgent, ...this.program, 'agent', '--config-dir', this.path('config')];
  }

  override async boot(): Promise<void> {
    await super.boot();
    await this.#listenForPlacer();
    if (this.#installation?.tunnel) await this.startWireGuard();
    if (this.#pool !== null) await this.startKeeper();
  }

  override switchOff(): Promise<void> {
    this.#placerSocket?.close();
    return super.switchOff();
  }

  /** Does the work of stellwerk-sync.socket: starts one placer at a time, as root. */
  async #listenForPlacer(): Promise<void> {
    const words = [process.execPath, this.script, 'sync', 'place', '--config-dir', this.path('config')];
    let previous: Promise<unknown> = Promise.resolve();
    this.#placerSocket = createServer({ pauseOnConnect: true }, (socket) => {
      previous = previous.then(() => {
        const placer = this.isOn ? this.spawn('placer', words, socket) : null;
        socket.destroy();
        return placer && once(placer, 'exit');
      });
    }).listen(this.path('placer.sock'));
    await once(this.#placerSocket, 'listening');
    chownSync(this.path('placer.sock'), agentUser.uid, agentUser.gid);
  }
}
