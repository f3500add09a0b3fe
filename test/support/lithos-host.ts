import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  chownSync,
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
import { startTimeOf } from '../../src/lithos/instance/process-identity.ts';
import { treeClient } from '../../src/lithos/tree/client.ts';
import type { ContainerStatus, TreeStatus } from '../../src/lithos/tree/status.ts';
import { packageRoot } from '../../src/native/load.ts';
import { node } from './node.ts';
import { until, untilPasses } from './until.ts';

const ownProgram = join(packageRoot(), 'bin', 'stellwerk.js');

/** Container configs of the image. Programs come from the host's /usr. */
const containers: Readonly<Record<string, string>> = {
  sleeper: 'executable: /usr/bin/sleep\narguments: ["100000"]\nrestart-timeout: 0.5\n',
  deaf: `executable: /usr/bin/sh
arguments: [-c, "trap '' TERM; echo deaf; while :; do sleep 0.05; done"]
kill-timeout: 0.5
`,
  failing: 'executable: /usr/bin/sh\narguments: [-c, "exit 3"]\nrestart-timeout: 1\n',
  hungry: `executable: /usr/bin/python3
arguments: [-c, "import time; b = bytearray(200 << 20); time.sleep(1000)"]
memory-limit: 50Mi
restart-timeout: 60
`,
};

/** A host for one tree, in a temporary folder. */
export interface LithosHost {
  readonly dir: string;
  readonly master: string;
  readonly processes: string;
  readonly cgroupName: string;
  start(): Promise<void>;
  treePid(): number;
  /** Sends a signal and waits until the tree has ended. Returns its exit code, or null if the signal ended it. */
  endTree(signal: NodeJS.Signals): Promise<number | null>;
  /** Starts the tree without waiting until it answers. */
  launch(): void;
  kill(signal: NodeJS.Signals): void;
  status(): Promise<TreeStatus>;
  running(): Promise<ReadonlyMap<string, ContainerStatus>>;
  until<T>(what: string, look: (status: TreeStatus) => T | null | undefined | false): Promise<T>;
  lithos(...words: readonly string[]): { readonly code: number | null; readonly out: string; readonly err: string };
  /** Installs a process config. `lithos switch` or a signal makes the tree read it. */
  want(processes: Readonly<Record<string, number>>): void;
  file(processes: Readonly<Record<string, number>>): string;
  /** Adds a container config to the image. Mounts `/usr` and a small `/tmp` unless the config has volumes. */
  container(name: string, text: string): void;
  /** Appends to the sandbox's config. */
  sandbox(text: string): void;
  /** Lets the containers use the image mode, with all mapped ids. Needs root. */
  allowImageMode(): void;
  /** The output of the sandbox's programs. */
  output(): string;
  client(): ReturnType<typeof treeClient>;
  log(): string;
  /** Everything left of it: processes, mounts, cgroups, files. */
  leftovers(): string[];
  /** Waits until nothing is left. The kernel needs a moment to remove ended processes. */
  gone(): Promise<void>;
  remove(): Promise<void>;
}

export interface HostOptions {
  /** The stellwerk.js of another installation. */
  readonly program?: string;
  /** A command that runs `node stellwerk.js lithos tree …` as its child. */
  readonly within?: readonly string[];
}

export function lithosHost(user: number, { program = ownProgram, within = [] }: HostOptions = {}): LithosHost {
  const dir = mkdtempSync(join(tmpdir(), 'lithos-'));
  const cgroupName = `lithos-test-${process.pid}-${dir.slice(-6)}.slice`;
  const master = join(dir, 'master.yaml');
  const processes = join(dir, 'processes', 'box.yaml');
  const image = join(dir, 'images', 'app');
  for (const folder of ['dev', 'etc', 'proc', 'sys', 'tmp', 'usr', 'config'])
    mkdirSync(join(image, folder), { recursive: true });
  for (const link of ['bin', 'lib', 'lib64', 'sbin']) symlinkSync(`usr/${link}`, join(image, link));
  for (const folder of ['sandboxes', 'processes']) mkdirSync(join(dir, folder));
  const writeContainer = (name: string, text: string): void => {
    const volumes = text.includes('volumes:') ? '' : 'volumes:\n  /usr: !Readonly /usr\n  /tmp: !Tmpfs { size: 1Mi }\n';
    writeFileSync(join(image, 'config', `${name}.yaml`), text + volumes);
  };
  for (const [name, text] of Object.entries(containers)) writeContainer(name, text);
  const map =
    user === 0 ? '[{inside: 0, outside: 231000, count: 65536}]' : `[{inside: 1000, outside: ${user}, count: 1}]`;
  writeFileSync(
    master,
    `runtime-dir: ${dir}/run\ncgroup-name: ${cgroupName}\ndefault-log-dir: ${dir}/log\nstdio-log-dir: ${dir}/log/stdio\nconfig-log-dir: ${dir}/log/config\n`,
  );
  writeFileSync(
    join(dir, 'sandboxes', 'box.yaml'),
    `image-dir: ${dir}/images
allow-users: [1000]
allow-groups: [1000]
default-user: 1000
default-group: 1000
uid-map: ${map}
gid-map: ${map}
readonly-paths: { /usr: /usr }
executable-paths: [/usr]
`,
  );
  if (user !== 0) for (const path of [dir, ...below(dir)]) chownSync(path, user, user);

  let tree: ChildProcess | null = null;
  const identity = user === 0 ? {} : { uid: user, gid: user };
  const socket = join(dir, 'run', 'tree.sock');
  const file = (wanted: Readonly<Record<string, number>>): string =>
    Object.entries(wanted)
      .map(([name, count]) => `${name}: { image: app, config: /config/${name}.yaml, instances: ${count} }\n`)
      .join('') || '{}\n';

  const cgroups = (): readonly string[] =>
    spawnSync('find', ['/sys/fs/cgroup', '-type', 'd', '-name', cgroupName, '-prune'], { encoding: 'utf8' })
      .stdout.split('\n')
      .filter(Boolean);

  const host: LithosHost = {
    dir,
    master,
    processes,
    cgroupName,
    launch() {
      const errors = join(dir, 'errors');
      const [first = '', ...rest] = [...within, ...node, program, 'lithos', 'tree', '-C', master];
      tree = spawn(first, [...rest, '--log-level', 'info'], {
        stdio: ['ignore', 'ignore', 'pipe'],
        detached: true,
        ...identity,
      });
      tree.stderr?.on('data', (chunk: Buffer) => appendFileSync(errors, chunk));
    },
    async start() {
      host.launch();
      const errors = (): string => readSafe(join(dir, 'errors'));
      const answers = async (): Promise<boolean> => {
        if (tree?.exitCode !== null) throw new Error(`the tree does not answer: ${errors()}`);
        const status = await host.status().catch(() => null);
        return status !== null && (status.pid === tree.pid || within.length > 0);
      };
      await until(answers, { what: 'the tree answers', tell: errors, intervalMs: 20 });
    },
    treePid: () => tree?.pid ?? -1,
    kill: (signal) => void tree?.kill(signal),
    endTree(signal) {
      const ending = tree;
      if (ending === null) return Promise.resolve(null);
      return new Promise((resolve) => {
        if (ending.exitCode !== null || ending.signalCode !== null) resolve(ending.exitCode);
        ending.once('exit', (code) => resolve(code));
        ending.kill(signal);
      });
    },
    status: () => treeClient(socket).status(),
    async running() {
      const { containers: all } = await host.status();
      return new Map(all.filter(({ phase }) => phase === 'running').map((each) => [each.name, each]));
    },
    async until(what, look) {
      let status: TreeStatus | null = null;
      const probe = async () => {
        status = await host.status().catch(() => null);
        const found = status === null ? null : look(status);
        // 0 and an empty text are results too.
        return found === null || found === undefined || found === false ? null : { found };
      };
      const tell = (): string => `${JSON.stringify(status?.containers ?? null)}\n${host.log()}`;
      return (await until(probe, { what, tell, intervalMs: 20 })).found;
    },
    lithos(...words) {
      const { status, stdout, stderr } = spawnSync(process.execPath, [program, 'lithos', ...words], {
        encoding: 'utf8',
        ...identity,
      });
      return { code: status, out: stdout, err: stderr };
    },
    want: (wanted) => writeFileSync(processes, file(wanted)),
    file(wanted) {
      const path = join(dir, `new-${Math.random().toString(36).slice(2)}.yaml`);
      writeFileSync(path, file(wanted), { mode: 0o644 });
      return path;
    },
    container: writeContainer,
    sandbox: (text) => appendFileSync(join(dir, 'sandboxes', 'box.yaml'), text),
    allowImageMode() {
      const file = join(dir, 'sandboxes', 'box.yaml');
      const text = readFileSync(file, 'utf8').replace(/allow-(users|groups): .*/g, 'allow-$1: [0-65535]');
      writeFileSync(file, `${text}allow-image-mode: true\n`);
    },
    output: () => readSafe(join(dir, 'log', 'stdio', 'box.log')),
    client: () => treeClient(socket),
    log: () => readSafe(join(dir, 'log', 'master.log')) + readSafe(join(dir, 'log', 'box.log')),
    leftovers() {
      const ours = processesNaming(dir, program).filter((pid) => pid !== tree?.pid || tree.exitCode === null);
      const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
        .split('\n')
        .filter((line) => line.includes(dir));
      const files = ['run/tree.sock', 'run/master.pid', 'run/metrics.meta', 'run/metrics.values'].filter((each) =>
        existsSync(join(dir, each)),
      );
      const states = existsSync(join(dir, 'run', 'state')) ? readdirSync(join(dir, 'run', 'state')) : [];
      return [...ours.map((pid) => `process ${pid}`), ...mounts, ...cgroups(), ...files, ...states];
    },
    async gone() {
      await until(() => host.leftovers().length === 0, { what: 'nothing is left', tell: host.leftovers });
    },
    async remove() {
      tree?.kill('SIGKILL');
      await untilPasses(() => {
        const pids = processesNaming(dir, program);
        for (const pid of pids) killSafe(pid);
        for (const group of cgroups()) spawnSync('find', [group, '-depth', '-type', 'd', '-delete']);
        const left = [...pids, ...cgroups()];
        if (left.length > 0) throw new Error(`still there: ${left.join(', ')}`);
      });
      rmSync(dir, { recursive: true, force: true });
    },
  };
  return host;
}

/** Pid and start time, which identify a process. */
export const identityOf = ({ pid, startTime }: ContainerStatus): string => `${pid}@${startTime}`;

/** Whether the same process is still running. */
export const lives = ({ pid, startTime }: ContainerStatus): boolean => pid !== null && startTimeOf(pid) === startTime;

/** Finds knots and trees by the folder's name in their command lines. */
function processesNaming(dir: string, program: string): number[] {
  return readdirSync('/proc').flatMap((name) => {
    const pid = Number(name);
    if (!Number.isInteger(pid) || pid === process.pid) return [];
    const line = readSafe(`/proc/${name}/cmdline`);
    return line.includes(dir) && (/^\S*\/knot\0/.test(line) || line.includes(program)) ? [pid] : [];
  });
}

function below(dir: string): string[] {
  return readdirSync(dir, { withFileTypes: true }).flatMap((entry) => {
    const path = join(dir, entry.name);
    if (entry.isSymbolicLink()) return [];
    return entry.isDirectory() ? [path, ...below(path)] : [path];
  });
}

function readSafe(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

function killSafe(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has ended already.
  }
}
