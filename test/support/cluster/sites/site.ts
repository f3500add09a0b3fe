import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DatacentersView, SiteView } from '../../../../src/datacenters/api.ts';
import { packageRoot } from '../../../../src/native/load.ts';
import { succeed } from '../../running.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import type { Host } from '../host.ts';
import { installSandboxes, putFile } from '../sandboxes.ts';

const web = `executable: /usr/bin/python3
arguments: [-B, -I, -S, -c, "import sys; sys.path.insert(0, '/app'); exec(open('/app/web.py').read())"]
environ: { CANTAL_PATH: /run/values }
tcp-ports: { 8000: { fd: 3 } }
volumes: { /usr: !Readonly /usr, /node: !Readonly /node, /run: !Tmpfs { size: 1Mi } }
`;
const batch =
  'executable: /usr/bin/sleep\narguments: ["100000"]\nkill-timeout: 0.1\nvolumes: { /usr: !Readonly /usr }\n';

/** A level instead of a rate, which varies by an instance on a busy machine. */
const demandRule = `{ series = { source = 'Fine', condition = { 'Eq', 'metric', 'demand' } },
  extract = { 'HistoryByNum', 1 }, functions = { { 'Sum', 'Ignore' } } }`;

/** Each node has its own nginx. */
const proxyRender = `templates: { conf: web.conf.hbs }
commands:
  - !Copy { src: "{{ files.conf }}", dest: "{{ config_dir }}/../{{ node }}/nginx/web.conf" }
  - !Condition
    files_changed: ["{{ config_dir }}/../{{ node }}/nginx/web.conf"]
    commands: [!Signal { pidfile: "{{ config_dir }}/../{{ node }}/nginx/pid", signal: HUP }]
`;

export interface SiteOptions {
  readonly nodes?: number;
  /** Options of the default policy. */
  readonly policy?: Readonly<Record<string, number>>;
  readonly agentOptions?: readonly string[];
}

/** A cluster with examples/schedulers/two-sites. 18 web fit into three hosts, and the load asks for 6. */
export class Site extends Cluster {
  readonly name: string;

  constructor(name: string, { nodes = 3, policy = {}, agentOptions = [] }: SiteOptions = {}) {
    super(nodes, { names: name, network: { hasGateway: true } });
    this.name = name;
    installSandboxes(this, {
      sandboxes: ['web', 'batch'],
      sandboxLines: 'allow-tcp-ports: [8000]\n',
      agentOptions: ['--cluster-name', name, ...agentOptions],
      image: {
        'app/web.py': readFileSync(join(packageRoot(), 'test/support/cluster/sites/web.py'), 'utf8'),
        'config/web.yaml': web,
        'config/batch.yaml': batch,
      },
    });
    const { configDir } = this;
    cpSync(join(packageRoot(), 'examples/schedulers/two-sites'), configDir, { recursive: true });
    writeFileSync(join(configDir, 'templates/proxy/proxy.render.yaml'), proxyRender);
    const main = join(configDir, 'scheduler/v1/main.lua');
    writeFileSync(main, readFileSync(main, 'utf8').replace("rate_of('proxy', 'requests')", demandRule));
    this.#editNumbers(/per_node: 4/g, 'per_node: 6');
    this.#editNumbers('total: 12', 'total: 0');
    this.setPolicy(policy);
    for (const host of this.hosts) this.#writeProxy(host);
    this.want(6);
  }

  /** The two sites of the example, each with the addresses of both. */
  static pair(options?: SiteOptions): readonly [Site, Site] {
    const sites = [new Site('fra', options), new Site('ams', options)] as const;
    for (const site of sites) {
      for (const { name, hosts } of sites) {
        const entries = hosts.slice(0, 3).map(({ ip }) => `${ip}:8000`);
        site.#editNumbers(new RegExp(`${name}: \\[.*`), `${name}: ${JSON.stringify(entries)}`);
      }
    }
    return sites;
  }

  #editNumbers(from: string | RegExp, to: string): void {
    const file = join(this.configDir, 'runtime/web/numbers.yaml');
    putFile(file, readFileSync(file, 'utf8').replace(from, to));
  }

  setPolicy(policy: SiteOptions['policy']): void {
    this.#editNumbers(/^policy: .*/m, `policy: ${JSON.stringify(policy)}`);
  }

  /** Not from the start, because a site without a link would run all 12, and give them up only slowly. */
  holdTotal(): void {
    this.#editNumbers('total: 0', 'total: 12');
  }

  #writeProxy(host: Host): void {
    const dir = host.path('nginx');
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${dir};`);
    const http = `http { access_log off; ${temporary.join(' ')} include ${dir}/web*.conf; }`;
    putFile(join(dir, 'nginx.conf'), `daemon off; user root; pid ${dir}/pid; events {} ${http}`);
    putFile(host.path('state/site'), `${this.name} ${this.network.prefix}.`);
  }

  /** Sets the load of the site's clients to what this many instances serve. */
  want(instances: number): void {
    const perNode = (100 * (instances - 0.5)) / this.hosts.length;
    for (const host of this.hosts) putFile(host.path('state/demand'), String(perNode));
  }

  override async switchOn(): Promise<void> {
    await Promise.all(
      this.hosts.map(async (host) => {
        await host.boot();
        host.spawn('nginx', ['nginx', '-e', 'stderr', '-c', host.path('nginx/nginx.conf')]);
        await host.startDaemons();
      }),
    );
  }

  async switchOff(): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.switchOff()));
  }

  view(): Promise<DatacentersView> {
    return this.entry.get('/v1/datacenters');
  }

  async sees({ name }: Site): Promise<SiteView | undefined> {
    return (await this.view()).sites.find((site) => site.name === name);
  }

  /** Host, name and identity of each running instance of a role, according to the trees. */
  async running(role = 'web'): Promise<readonly string[]> {
    const on = async (host: Host): Promise<readonly string[]> =>
      [...(await host.running())].flatMap(([name, identity]) =>
        name.startsWith(`${role}/`) ? `${host.name} ${name} ${identity}` : [],
      );
    return (await Promise.all(this.hosts.filter(({ isOn }) => isOn).map(on))).flat();
  }

  upstreams(): string {
    return readFileSync(this.entry.path('nginx/web.conf'), 'utf8');
  }
}

/** Returns the milliseconds until the condition holds. A condition that throws does not hold. */
export async function timeUntil(
  holds: () => unknown,
  limitMs = 90_000,
  tell: () => unknown = () => '',
): Promise<number> {
  const startMs = performance.now();
  await until(holds, { limitMs, tell, intervalMs: 400, spares: true, retryErrors: true });
  return performance.now() - startMs;
}

/** Runs `stellwerk sites` in the first site, and the command that it prints in the second. */
export async function linkSites(first: Site, second: Site): Promise<string> {
  const named = await succeed(first.host(1).run(['sites', 'name', first.name]));
  const [, hosts = ''] = /--name NAME (.*)/.exec(named.output) ?? [];
  const [key = ''] = /[0-9a-f]{64}/.exec(named.output) ?? [];
  const joined = await succeed(second.host(1).run(['sites', 'join', '--name', second.name, ...hosts.split(' ')], key));
  return named.output + joined.output;
}

/** Waits until each site knows that the other runs its six instances. From then on they hold 12 together. */
export async function settle(fra: Site, ams: Site): Promise<void> {
  const knows = async (site: Site, other: Site): Promise<boolean> => {
    const { cpu, roles } = (await site.sees(other))?.figures ?? {};
    return cpu != null && roles?.web?.running === 6 && roles.web.own === 6;
  };
  await timeUntil(async () => (await knows(fra, ams)) && knows(ams, fra));
  for (const site of [fra, ams]) site.holdTotal();
}
