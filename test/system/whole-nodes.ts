import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Overview } from '../../src/agent/overview/api.ts';
import { treeClient } from '../../src/lithos/tree/client.ts';
import type { TreeStatus } from '../../src/lithos/tree/status.ts';
import { packageRoot } from '../../src/native/load.ts';
import { namespacesOf } from './netns-cluster.ts';

/**
 * Complete nodes on one host. Each has a network namespace with an address on a common bridge, and a pid namespace.
 * Killing the init of the pid namespace kills the agent, the tree, knots and containers at once, like a power failure.
 * The bridge is in a namespace too, so the host's network is not affected.
 */
export interface WholeNodes {
  readonly dir: string;
  readonly count: number;
  /** Used by all nodes: scheduler, runtime, templates. */
  readonly configDir: string;
  readonly token: string;
  /** "n1" …; `number` from 1. */
  name(number: number): string;
  /** The folder that containers of the node see as /node. */
  stateDir(number: number): string;
  storageDir(number: number): string;
  /** Starts the node: init, these programs, tree and agent. */
  boot(number: number, programs?: readonly (readonly string[])[]): Promise<void>;
  startAgent(number: number): void;
  /** Starts a further program on the node. It ends with the node. */
  run(number: number, words: readonly string[]): void;
  /** Runs `stellwerk WORDS` on the node with the token. */
  command(number: number, words: readonly string[], input?: string): Promise<Ran>;
  /** The network namespace of a node; 0: that of the bridge. */
  namespace(number: number): string;
  address(number: number): string;
  /** Kills only the agent. */
  killAgent(number: number): Promise<void>;
  /** Ends all processes of the node at once and disconnects its network. */
  cutPower(number: number): Promise<void>;
  linkDown(number: number): void;
  linkUp(number: number): void;
  get(number: number, path: string): Promise<HttpAnswer>;
  post(number: number, path: string, body: unknown): Promise<HttpAnswer>;
  /** The cluster as node `number` sees it. */
  overview(number: number): Promise<Overview>;
  tree(number: number): Promise<TreeStatus>;
  /** The agent's standard error. */
  agentLog(number: number): string;
  stop(): Promise<void>;
  /** Everything left of them: processes, cgroups, namespaces. */
  leftovers(): readonly string[];
}

export interface Ran {
  readonly code: number;
  readonly output: string;
}

export interface HttpAnswer {
  readonly status: number;
  readonly body: unknown;
}

export interface WholeNodesOptions {
  readonly count: number;
  /** Prefix for namespaces and cgroups, at most 8 characters. */
  readonly prefix: string;
  /** Fills the image folder below images/, apart from mount points. */
  readonly image: (root: string) => void;
  readonly sandboxes: readonly string[];
  /** Further lines of each sandbox config. */
  readonly sandboxLines?: string;
  /** One of several sites: its nodes are NAME1 … in 10.78.NUMBER.0/24, and the namespace of the bridge is their router. */
  readonly site?: { readonly name: string; readonly number: number };
  /** Further options for each agent. */
  readonly agentOptions: readonly string[];
  /** The stellwerk.js of a node; default: that of this checkout. */
  readonly programOf?: (number: number) => string;
}

const port = 8379;
const run = promisify(execFile);
const program = join(packageRoot(), 'bin', 'stellwerk.js');
/** Reaps orphans, as an init must do. */
const init = "$SIG{CHLD} = 'IGNORE'; $| = 1; print qq(up\\n); sleep 3600 while 1";

const childrenOf = (pid: number): number[] =>
  readSafe(`/proc/${pid}/task/${pid}/children`).split(' ').filter(Boolean).map(Number);

export function wholeNodes(options: WholeNodesOptions): WholeNodes {
  const { count, prefix, image, sandboxes, agentOptions, site, programOf = () => program } = options;
  const dir = mkdtempSync(join(tmpdir(), 'whole-'));
  const numbers = Array.from({ length: count }, (_, index) => index + 1);
  const token = randomBytes(16).toString('hex');
  const key = join(dir, 'cluster.key');
  const tokenFile = join(dir, 'token');
  writeFileSync(key, `${randomBytes(32).toString('hex')}\n`, { mode: 0o600 });
  writeFileSync(tokenFile, `${token}\n`, { mode: 0o600 });
  const configDir = join(dir, 'config');
  const hub = `${prefix}-hub`;
  const namespace = (number: number): string => (number === 0 ? hub : `${prefix}-${number}`);
  const name = (number: number): string => `${site?.name ?? 'n'}${number}`;
  const folder = (number: number, ...parts: string[]): string => join(dir, name(number), ...parts);
  const address = (number: number): string => `10.78.${site?.number ?? 1}.${number}`;
  const ip = (...words: string[]): void => void execFileSync('ip', words);
  /** The process unshare(1) is the parent of the init, and kills it when it is killed itself. */
  const power = new Map<number, { readonly outside: ChildProcess; readonly init: number }>();
  const agents = new Map<number, ChildProcess>();

  const link = (number: number, state: 'up' | 'down'): void => {
    ip('-n', namespace(number), 'link', 'set', 'eth0', state);
    if (site !== undefined && state === 'up')
      ip('-n', namespace(number), 'route', 'replace', 'default', 'via', address(254));
  };

  const makeNetwork = (): void => {
    ip('netns', 'add', hub);
    ip('-n', hub, 'link', 'add', 'br0', 'type', 'bridge');
    ip('-n', hub, 'link', 'set', 'br0', 'up');
    if (site !== undefined) ip('-n', hub, 'address', 'add', `${address(254)}/24`, 'dev', 'br0');
    for (const number of numbers) {
      ip('netns', 'add', namespace(number));
      ip('-n', namespace(number), 'link', 'set', 'lo', 'up');
      const outside = `v${number}`;
      ip('-n', namespace(number), 'link', 'add', 'eth0', 'type', 'veth', 'peer', 'name', outside, 'netns', hub);
      ip('-n', hub, 'link', 'set', outside, 'master', 'br0', 'up');
      ip('-n', namespace(number), 'address', 'add', `${address(number)}/24`, 'dev', 'eth0');
      link(number, 'up');
    }
  };

  const writeImage = (): void => {
    const root = join(dir, 'images', 'app');
    for (const part of ['dev', 'etc', 'node', 'proc', 'run', 'sys', 'tmp', 'usr', 'config'])
      mkdirSync(join(root, part), { recursive: true });
    for (const part of ['bin', 'lib', 'lib64', 'sbin']) symlinkSync(`usr/${part}`, join(root, part));
    image(root);
  };

  const writeNode = (number: number): void => {
    for (const part of ['lithos/sandboxes', 'lithos/processes', 'run', 'log', 'storage', 'carbon', 'state'])
      mkdirSync(folder(number, part), { recursive: true });
    writeFileSync(
      folder(number, 'lithos', 'master.yaml'),
      `runtime-dir: ${folder(number, 'run')}
cgroup-name: ${prefix}-${name(number)}.slice
default-log-dir: ${folder(number, 'log')}
stdio-log-dir: ${folder(number, 'log/stdio')}
config-log-dir: ${folder(number, 'log/config')}
`,
    );
    for (const sandbox of sandboxes) {
      writeFileSync(
        folder(number, 'lithos', 'sandboxes', `${sandbox}.yaml`),
        `image-dir: ${join(dir, 'images')}
allow-users: [1000]
allow-groups: [1000]
default-user: 1000
default-group: 1000
uid-map: [{inside: 0, outside: 231000, count: 65536}]
gid-map: [{inside: 0, outside: 231000, count: 65536}]
readonly-paths: { /usr: /usr, /node: ${folder(number, 'state')} }
executable-paths: [/usr]
${options.sandboxLines ?? ''}`,
      );
      writeFileSync(folder(number, 'lithos', 'processes', `${sandbox}.yaml`), '{}\n');
    }
  };

  /** Starts a program on the node. The returned process is nsenter(1), which is its parent. */
  const start = (number: number, log: string, words: readonly string[]): ChildProcess => {
    const on = power.get(number);
    if (on === undefined) throw new Error(`${name(number)} is off`);
    const started = spawn(
      'nsenter',
      ['--target', String(on.init), '--pid', '--mount', `--net=/run/netns/${namespace(number)}`, '--', ...words],
      { stdio: ['ignore', 'ignore', 'pipe'] },
    );
    started.stderr?.on('data', (chunk: Buffer) => appendFileSync(folder(number, 'log', log), chunk));
    return started;
  };

  const turnOn = async (number: number): Promise<void> => {
    const outside = spawn(
      'nsenter',
      [
        `--net=/run/netns/${namespace(number)}`,
        ...['unshare', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc', 'perl', '-e', init],
      ],
      { stdio: ['ignore', 'pipe', 'inherit'] },
    );
    await new Promise((resolve) => outside.stdout?.once('data', resolve));
    const [pid] = childrenOf(outside.pid ?? -1);
    if (pid === undefined) throw new Error(`${name(number)} has no init`);
    power.set(number, { outside, init: pid });
  };

  const curl = async (number: number, words: readonly string[], path: string): Promise<HttpAnswer> => {
    const { stdout } = await run(
      'nsenter',
      [
        `--net=/run/netns/${namespace(number)}`,
        ...['curl', '-sS', '-m', '70', '-w', '\n%{http_code}', '-H', `authorization: Bearer ${token}`, ...words],
        `http://127.0.0.1:${port}${path}`,
      ],
      { maxBuffer: 16 * 1024 * 1024 },
    );
    const cut = stdout.lastIndexOf('\n');
    const text = stdout.slice(0, cut);
    const status = Number(stdout.slice(cut + 1));
    try {
      return { status, body: JSON.parse(text) as unknown };
    } catch {
      return { status, body: text };
    }
  };

  const waitFor = async (what: string, look: () => Promise<unknown>): Promise<void> => {
    const end = Date.now() + 60_000;
    for (;;) {
      try {
        await look();
        return;
      } catch (error) {
        if (Date.now() > end) throw new Error(`${what}: ${(error as Error).message}`);
        await sleep(100);
      }
    }
  };

  const killed = async (child: ChildProcess, kill: () => void): Promise<void> => {
    if (child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise((resolve) => child.once('exit', resolve));
    kill();
    await gone;
  };

  const nodes: WholeNodes = {
    dir,
    count,
    configDir,
    token,
    name,
    stateDir: (number) => folder(number, 'state'),
    storageDir: (number) => folder(number, 'storage'),
    async boot(number, programs = []) {
      await turnOn(number);
      link(number, 'up');
      for (const words of programs) nodes.run(number, words);
      const master = folder(number, 'lithos', 'master.yaml');
      start(number, 'tree.stderr', [process.execPath, programOf(number), 'lithos', 'tree', '-C', master]);
      nodes.startAgent(number);
      await waitFor(`${name(number)}’s tree`, () => nodes.tree(number));
    },
    startAgent(number) {
      const words = [
        ...[
          '--host',
          '0.0.0.0',
          '--port',
          String(port),
          '--machine-id',
          (256 * (site?.number ?? 0) + number).toString(16).padStart(32, '0'),
        ],
        ...['--hostname', name(number), '--cluster-name', prefix, '--cluster-key-file', key, '--token-file', tokenFile],
        ...numbers.slice(0, 3).flatMap((other) => ['--join', `${address(other)}:${port}`]),
        ...['--config-dir', configDir, '--carbon-dir', folder(number, 'carbon')],
        ...['--storage-dir', folder(number, 'storage'), '--log-dir', folder(number, 'log', 'verwalter')],
        ...['--lithos-master', folder(number, 'lithos', 'master.yaml'), '--log-level', 'info', ...agentOptions],
      ];
      agents.set(number, start(number, 'agent.stderr', [process.execPath, programOf(number), 'agent', ...words]));
    },
    run: (number, words) => void start(number, 'others.stderr', words),
    command(number, words, input = '') {
      const all = [
        `--net=/run/netns/${namespace(number)}`,
        process.execPath,
        program,
        ...words,
        '--token-file',
        tokenFile,
      ];
      return new Promise((resolve) => {
        const child = execFile('nsenter', all, (error, stdout, stderr) =>
          resolve({ code: Number(error?.code ?? 0), output: stdout + stderr }),
        );
        child.stdin?.end(input);
      });
    },
    namespace,
    address,
    async killAgent(number) {
      const agent = agents.get(number);
      if (agent === undefined) return;
      const pids = childrenOf(agent.pid ?? -1);
      if (pids.length === 0) throw new Error(`${name(number)} has no agent`);
      await killed(agent, () => {
        for (const pid of pids) process.kill(pid, 'SIGKILL');
      });
    },
    async cutPower(number) {
      const on = power.get(number);
      if (on === undefined) return;
      link(number, 'down');
      power.delete(number);
      await killed(on.outside, () => on.outside.kill('SIGKILL'));
    },
    linkDown: (number) => link(number, 'down'),
    linkUp: (number) => link(number, 'up'),
    get: (number, path) => curl(number, [], path),
    post: (number, path, body) =>
      curl(number, ['-H', 'content-type: application/json', '-d', JSON.stringify(body)], path),
    async overview(number) {
      const { status, body } = await nodes.get(number, '/v1/overview');
      if (status !== 200) throw new Error(`${name(number)}: ${status} ${JSON.stringify(body)}`);
      return body as Overview;
    },
    tree: (number) => treeClient(folder(number, 'run', 'tree.sock')).status(),
    agentLog: (number) => readSafe(folder(number, 'log', 'agent.stderr')),
    async stop() {
      for (const number of numbers) await nodes.cutPower(number);
      for (const each of namespacesOf(prefix)) ip('netns', 'del', each);
      for (let tries = 0; tries < 50 && cgroupsOf(prefix).length > 0; tries++) {
        for (const group of cgroupsOf(prefix)) {
          try {
            execFileSync('find', [group, '-depth', '-type', 'd', '-delete'], { stdio: 'ignore' });
          } catch {
            // Recently killed processes may still be listed.
          }
        }
        await sleep(100);
      }
      if (process.env.KEEP_NODES === undefined) rmSync(dir, { recursive: true, force: true });
    },
    leftovers: () => [...processesNaming(dir), ...cgroupsOf(prefix), ...namespacesOf(prefix)],
  };

  try {
    writeImage();
    for (const number of numbers) writeNode(number);
    makeNetwork();
  } catch (error) {
    for (const each of namespacesOf(prefix)) ip('netns', 'del', each);
    rmSync(dir, { recursive: true, force: true });
    throw error;
  }
  return nodes;
}

const cgroupsOf = (prefix: string): string[] =>
  execFileSync('find', ['/sys/fs/cgroup', '-maxdepth', '5', '-type', 'd', '-name', `${prefix}-*.slice`], {
    encoding: 'utf8',
  })
    .split('\n')
    .filter((line) => line !== '');

function processesNaming(dir: string): string[] {
  return readdirSync('/proc').flatMap((entry) => {
    if (!/^\d+$/.test(entry) || Number(entry) === process.pid) return [];
    const line = readSafe(`/proc/${entry}/cmdline`);
    return line.includes(dir) ? [`process ${entry}: ${line.replaceAll('\0', ' ')}`] : [];
  });
}

function readSafe(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** Installs a file by renaming it, as programs that write runtime metadata should do. */
export function putFile(path: string, text: string): void {
  const fresh = `${path}.tmp`;
  writeFileSync(fresh, text);
  execFileSync('mv', [fresh, path]);
}

/** Copies the Python client for exported metrics into an image. */
export function copyPythonClient(root: string): void {
  const from = join(packageRoot(), 'clients', 'python', 'stellwerk_cantal');
  if (!existsSync(from)) throw new Error(`${from} is not there`);
  cpSync(from, join(root, 'app', 'stellwerk_cantal'), { recursive: true });
}
