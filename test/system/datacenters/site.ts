import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type DatacentersView, datacentersPath, type SiteView } from '../../../src/datacenters/api.ts';
import { packageRoot } from '../../../src/native/load.ts';
import { copyPythonClient, putFile, type WholeNodes, wholeNodes } from '../whole-nodes.ts';

const names = ['fra', 'ams', 'nyc'] as const;
export type SiteName = (typeof names)[number];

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

/** Whole nodes with examples/schedulers/two-sites. 18 web fit into three of them, and the load asks for 6. */
export class Site {
  readonly name: SiteName;
  readonly nodes: WholeNodes;
  readonly numbers: readonly number[];
  /** The nodes whose agent runs. */
  readonly living = new Set<number>();

  constructor(name: SiteName, { nodes: count = 3, policy = {}, agentOptions = [] }: SiteOptions = {}) {
    this.name = name;
    this.numbers = Array.from({ length: count }, (_, index) => index + 1);
    this.nodes = wholeNodes({
      count,
      prefix: `sw${name[0]}${String(process.pid % 100_000).padStart(5, '0')}`,
      site: { name, number: names.indexOf(name) + 1 },
      sandboxes: ['web', 'batch'],
      sandboxLines: 'allow-tcp-ports: [8000]\n',
      agentOptions,
      image(root) {
        copyPythonClient(root);
        cpSync(join(packageRoot(), 'test/system/datacenters/web.py'), join(root, 'app', 'web.py'));
        writeFileSync(join(root, 'config', 'web.yaml'), web);
        writeFileSync(join(root, 'config', 'batch.yaml'), batch);
      },
    });
    const { configDir } = this.nodes;
    cpSync(join(packageRoot(), 'examples/schedulers/two-sites'), configDir, { recursive: true });
    writeFileSync(join(configDir, 'templates/proxy/proxy.render.yaml'), proxyRender);
    const main = join(configDir, 'scheduler/v1/main.lua');
    writeFileSync(main, readFileSync(main, 'utf8').replace("rate_of('proxy', 'requests')", demandRule));
    const file = this.#numbersFile();
    const numbers = readFileSync(file, 'utf8').replace(/"10\.(\d)\.0\./g, '"10.78.$1.');
    writeFileSync(
      file,
      numbers
        .replaceAll('per_node: 4', 'per_node: 6')
        .replace('total: 12', 'total: 0')
        .replace(/^policy: .*/m, `policy: ${JSON.stringify(policy)}`),
    );
    for (const number of this.numbers) this.#writeNode(number);
    this.want(6);
  }

  #numbersFile(): string {
    return join(this.nodes.configDir, 'runtime/web/numbers.yaml');
  }

  /** Not from the start, because a site without a link would run all 12, and give them up only slowly. */
  holdTotal(): void {
    putFile(this.#numbersFile(), readFileSync(this.#numbersFile(), 'utf8').replace('total: 0', 'total: 12'));
  }

  #nginxDir(number: number): string {
    return join(this.nodes.dir, this.nodes.name(number), 'nginx');
  }

  #writeNode(number: number): void {
    const dir = this.#nginxDir(number);
    mkdirSync(dir);
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${dir};`);
    const http = `http { access_log off; ${temporary.join(' ')} include ${dir}/web*.conf; }`;
    writeFileSync(join(dir, 'nginx.conf'), `daemon off; user root; pid ${dir}/pid; events {} ${http}`);
    writeFileSync(join(this.nodes.stateDir(number), 'site'), `${this.name} ${this.nodes.address(0).slice(0, -1)}`);
  }

  /** Sets the load of the site's clients to what this many instances serve. */
  want(instances: number): void {
    const perNode = (100 * (instances - 0.5)) / this.numbers.length;
    for (const number of this.numbers) putFile(join(this.nodes.stateDir(number), 'demand'), String(perNode));
  }

  async boot(): Promise<void> {
    await Promise.all(
      this.numbers.map(async (number) => {
        await this.nodes.boot(number, [['nginx', '-e', 'stderr', '-c', join(this.#nginxDir(number), 'nginx.conf')]]);
        this.living.add(number);
      }),
    );
  }

  async cutPower(): Promise<void> {
    this.living.clear();
    await Promise.all(this.numbers.map((number) => this.nodes.cutPower(number)));
  }

  async killAgent(number: number): Promise<void> {
    this.living.delete(number);
    await this.nodes.killAgent(number);
  }

  startAgent(number: number): void {
    this.nodes.startAgent(number);
    this.living.add(number);
  }

  /** A node whose agent runs. */
  get any(): number {
    return [...this.living][0] ?? 1;
  }

  async view(): Promise<DatacentersView> {
    return (await this.nodes.get(this.any, datacentersPath)).body as DatacentersView;
  }

  async sees({ name }: Site): Promise<SiteView | undefined> {
    return (await this.view()).sites.find((site) => site.name === name);
  }

  /** Throws if there is none. */
  async leader(): Promise<number> {
    const found = (await this.nodes.overview(this.any)).nodes.find(({ leader }) => leader);
    if (found === undefined) throw new Error(`${this.name} has no leader`);
    return Number(found.hostname.slice(this.name.length));
  }

  /** Node, name and start time of each running instance of a role, according to the trees. */
  async running(role = 'web'): Promise<readonly string[]> {
    const trees = await Promise.all(this.numbers.map((number) => this.nodes.tree(number).catch(() => null)));
    return trees.flatMap((tree, index) =>
      (tree?.containers ?? []).flatMap(({ sandbox, phase, name, startTime }) =>
        sandbox === role && phase === 'running' ? [`${index + 1} ${name} ${startTime}`] : [],
      ),
    );
  }

  upstreams(): string {
    return readFileSync(join(this.#nginxDir(this.any), 'web.conf'), 'utf8');
  }
}

/** Polls until the condition holds, and returns the time that this took. A condition that throws does not hold. */
export async function timeUntil(
  holds: () => unknown,
  limitMs = 90_000,
  tell = async (): Promise<unknown> => '',
): Promise<number> {
  const startMs = performance.now();
  for (; performance.now() - startMs < limitMs; await sleep(200)) {
    if (await (async () => holds())().catch(() => false)) return performance.now() - startMs;
  }
  throw new Error(`not within ${limitMs / 1000} s: ${holds}\n${await tell()}`);
}

/** Runs `stellwerk link` in the first site, and the command that it prints in each of the others. */
export async function linkSites(first: Site, ...others: readonly Site[]): Promise<string> {
  const named = await first.nodes.command(1, ['link', first.name]);
  const [, hosts = ''] = /--join (.*)/.exec(named.output) ?? [];
  const [key = ''] = /[0-9a-f]{64}/.exec(named.output) ?? [];
  let said = named.output;
  for (const [index, site] of others.entries()) {
    const earlier = others.slice(0, index).map(({ nodes }) => nodes.address(1));
    const { code, output } = await site.nodes.command(
      1,
      ['link', site.name, '--join', ...hosts.split(' '), ...earlier],
      key,
    );
    said += output;
    if (code !== 0) throw new Error(said);
  }
  return said;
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
