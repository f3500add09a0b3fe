import { join } from 'node:path';
import { sendAction } from '../../../src/apps/deployment/cluster/requests.ts';
import type { AppView } from '../../../src/apps/model/api.ts';
import type { RouterSettings } from '../../../src/apps/model/host-settings.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { writeHostFiles } from '../../../src/apps/setup/host-files.ts';
import { newAppKeys } from '../../../src/apps/setup/keys.ts';
import { findProgram } from '../../../src/base/find-program.ts';
import type { ClientReply } from '../../../src/client/agent.ts';
import type { NetworkOptions } from '../network.ts';
import { childrenOf } from '../proc.ts';
import type { Running } from '../running.ts';
import { type SampleOptions, writeSample } from '../sample.ts';
import type { Medium } from '../scratch.ts';
import { AppHost, type Installation } from './app-host.ts';
import { Cluster, type ExecOptions, hostsObstacle } from './cluster.ts';
import { type Host, stellwerk } from './host.ts';
import { type Load, type LoadOptions, startLoad } from './load.ts';
import type { TestPool } from './pool.ts';

export interface StartOptions {
  /** Default: apps.test. Null: the cluster has none. */
  readonly domain?: string | null;
  /** Null: no router. */
  readonly router?: Partial<RouterSettings> | null;
  /** Default: a closed port of the host itself. */
  readonly acme?: { readonly url: string; readonly roots?: string };
  /** The hosts have a tunnel from the start. Check `tunnelObstacle` first. */
  readonly tunnel?: boolean;
  /** More variables for the daemons, such as `shortWaits`. */
  readonly env?: NodeJS.ProcessEnv;
  /** More keys for verwalter.yaml. */
  readonly agent?: Readonly<Record<string, unknown>>;
  /**
   * Gives the hosts a keeper, and a btrfs pool unless the value is `none`. Null, the default: no keeper. Check
   * `poolsObstacle` first.
   */
  readonly pool?: TestPool | 'none' | ((host: AppHost) => TestPool | 'none' | null);
  /** Can change the files of a host before it is switched on. */
  readonly prepare?: (host: AppHost) => void;
  /** Default: the function of this checkout. */
  readonly writeHostFiles?: Installation['writeHostFiles'];
}

export interface RunOptions extends ExecOptions {
  /** Values of `--to`. Default: the first host whose agent runs. */
  readonly to?: readonly string[];
}

/** Why a cluster cannot run here; null: it can. */
export function clusterObstacle(): string | null {
  return hostsObstacle('nginx', 'busybox', 'setpriv');
}

/** Why its hosts cannot have a tunnel here; null: they can. */
export function tunnelObstacle(): string | null {
  return clusterObstacle() ?? hostsObstacle('wg', 'wireguard-go');
}

/** Hosts that are set up for apps, for the benchmark and the tests. They have no route out of their own network. */
export class DeployCluster extends Cluster<AppHost> {
  readonly #loads: Load[] = [];

  /** Creates the network. Call `stop` even if `start` fails. */
  constructor(hosts = 3, storage?: Medium, network: NetworkOptions = {}) {
    super(hosts, { names: 'web', storage, network });
  }

  protected override newHost(number: number, name: string): AppHost {
    return new AppHost(number, name, this);
  }

  /** Resolves when the hosts know each other, the leader and the domain. */
  async start(options: StartOptions = {}): Promise<void> {
    const { domain = 'apps.test', router = {}, acme, agent = {}, prepare } = options;
    const keys = newAppKeys();
    ensureText(join(this.home, '.ssh/id_ed25519'), keys.deploy, 0o600);
    const usual: RouterSettings = { nginx: findProgram('nginx') ?? '', http: 80, https: 443, trusted_proxies: [] };
    const installation = {
      keys,
      options: { 'expected-peers': this.hosts.length, ...agent },
      writeHostFiles: options.writeHostFiles ?? writeHostFiles,
      acme: acme ?? { url: 'https://127.0.0.1:9/directory' },
      ...(options.tunnel && { tunnel: true as const }),
      ...(router && { router: { ...usual, ...router } }),
    };
    for (const host of this.hosts) {
      Object.assign(host.env, options.env);
      host.install(installation);
      const pool = typeof options.pool === 'function' ? options.pool(host) : (options.pool ?? null);
      if (pool !== null) await host.addKeeper(pool);
      prepare?.(host);
    }
    await this.switchOn();
    for (const host of this.hosts) {
      await this.until(`the shares of all hosts on ${host.name}`, async () => {
        const { nodes } = await host.get<{ readonly nodes: readonly string[] }>('/v1/sync');
        return nodes.length === this.hosts.length;
      });
    }
    await this.leader();
    if (domain === null) return;
    await this.until(
      'the domain',
      async () => (await this.act('hosts', { action: 'domain', name: domain })).status === 200,
    );
  }

  /** Waits for the scheduler's answer. */
  act(role: string, button: object): Promise<ClientReply> {
    return this.entry.api.post('/v1/wait_action', { button: { role, ...button } }, { timeoutMs: 70_000 });
  }

  /** Acts as the commands do, which repeat a request during an election and throw a refusal. */
  async scale(app: string, process: string, instances: number, user = 'root'): Promise<void> {
    const { api } = this.entry;
    const client = { user, get: api.get.bind(api), post: api.post.bind(api) };
    await sendAction(client, app, { action: 'scale', process, instances }, 120_000);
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
    const subcommand = ['sync', 'ingress'].includes(command) ? words.splice(0, 1) : [];
    return this.exec(
      [...stellwerk, command, ...subcommand, ...to.flatMap((addr) => ['--to', addr]), ...words],
      options,
    );
  }

  /** The pids of the workers of all routers. A reload of nginx replaces them. */
  async routerWorkers(): Promise<readonly number[]> {
    const masters = await Promise.all(this.hosts.map((host) => host.pidOf('stellwerk-router/nginx.0')));
    return masters.flatMap((pid) => childrenOf(pid));
  }

  /** Sends `rate` requests per second through the routers of these hosts. */
  load(url: string, rate: number, hosts: readonly Host[] = this.hosts, more?: Pick<LoadOptions, 'connections'>): Load {
    const load = startLoad({ ips: hosts.map(({ ip }) => ip), url, rate, ...more });
    this.#loads.push(load);
    return load;
  }

  override async stop(): Promise<void> {
    await Promise.all(this.#loads.map((load) => load.stop()));
    await Promise.all(this.hosts.map((host) => host.switchOff()));
    for (const host of this.hosts) host.detachPool();
    await super.stop();
  }
}
