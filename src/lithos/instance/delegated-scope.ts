import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { joinCgroup, processesOf, supervisorLeaf } from './cgroup-processes.ts';

/**
 * A scope unit with Delegate=yes, in which systemd leaves the cgroups to the tree (https://systemd.io/CGROUP_DELEGATION).
 * It lies beside the tree's service, so it outlives each tree. systemd ends a scope without processes, so an idle
 * shell holds it while no container runs.
 */
export interface DelegatedScope {
  /** Of the unit and its cgroup. */
  readonly name: string;
  /** Starts the unit unless it runs. `started`: its cgroup may be new. `missing`: it cannot be used now. */
  ensure(): 'running' | 'started' | 'missing';
  /** Lets the unit end with its last container. */
  release(): void;
}

export interface ScopeOptions {
  /** `cgroup-name` of master.yaml. */
  readonly cgroupName: string;
  /** The cgroups of the tree's service. The first is in a hierarchy in which systemd tracks processes. */
  readonly services: readonly [string, ...string[]];
  /** False: this process is not the tree, and uses the unit only if it runs. */
  readonly isTree: boolean;
  readonly warn: (text: string) => void;
}

const holderName = 'lithos-scope';
/** Prints the pid of the holder. It has its own name, unlike sleep(1), and reads a pipe to which nobody writes. */
const hold = [
  'sh',
  '-c',
  `: | { exec 3<> /proc/self/fd/0; (exec > /dev/null 2>&1; printf ${holderName} > /proc/self/comm; read -r _ <&3) & echo $!; }`,
] as const;

/** cantal omits these suffixes, so the scope has the same name in metrics as a cgroup with the configured name. */
export function scopeNameOf(cgroupName: string): string {
  return `${cgroupName.replace(/(.)\.(slice|service)$/, '$1').replace(/\.scope$/, '')}.scope`;
}

/** Null: the tree is not the main process of a system service, as in a test or under a user's manager. */
export function delegatedScope({ cgroupName, services, isTree, warn }: ScopeOptions): DelegatedScope | null {
  const name = scopeNameOf(cgroupName);
  const [service] = services;
  const folderBeside = (each: string): string => join(dirname(each), name);
  const supervisor = join(folderBeside(service), supervisorLeaf);
  if (name === cgroupName || service.includes('/user@') || !existsSync('/run/systemd/system')) return null;
  let holder = processesOf(supervisor).find(isHolder) ?? null;
  if (isTree && holder === null && !isMainProcessOf(basename(service))) return null;

  function start(): string | Error {
    const slice = basename(dirname(service));
    const started = run(
      ...['systemd-run', '--quiet', '--scope', '--collect', `--unit=${name}`],
      `--slice=${slice.endsWith('.slice') ? slice : '-.slice'}`,
      '--description=lithos: cgroups of the containers',
      ...['--property=Delegate=yes', '--property=TasksMax=infinity'],
      // At shutdown, the tree stops the containers before systemd stops the scope.
      `--property=Before=${basename(service)}`,
      ...hold,
    );
    // Somebody has killed the holder, and containers keep the unit active.
    return started instanceof Error && run('systemctl', 'is-active', name) === 'active' ? run(...hold) : started;
  }

  return {
    name,
    ensure() {
      if (holder !== null && readOfProcess(holder, 'cgroup').includes(`/${name}/`)) return 'running';
      if (!isTree) return 'missing';
      try {
        const pid = start();
        if (pid instanceof Error) throw pid;
        holder = pid;
        if (!existsSync(folderBeside(service))) throw new Error(`${folderBeside(service)} is missing`);
        for (const folder of services.map(folderBeside)) {
          // With v2, a cgroup that has processes cannot enable controllers for its children.
          joinCgroup(join(folder, supervisorLeaf), [pid, ...processesOf(folder)]);
        }
        return 'started';
      } catch (error) {
        warn(`cgroup: ${name} does not start, so containers get cgroups in ${cgroupName}: ${(error as Error).message}`);
        this.release();
        return 'missing';
      }
    },
    release() {
      if (holder !== null && isHolder(holder)) process.kill(Number(holder));
      holder = null;
    },
  };
}

function isMainProcessOf(unit: string): boolean {
  return run('systemctl', 'show', '--property=MainPID', '--value', unit) === `${process.pid}`;
}

function isHolder(pid: string): boolean {
  return readOfProcess(pid, 'comm') === `${holderName}\n`;
}

/** Empty if the process has ended. */
function readOfProcess(pid: string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}

/** Returns the output. The environment is minimal, because cantal would read the tree's metrics from each heir of it. */
function run(...[program = '', ...words]: readonly string[]): string | Error {
  const { error, status, stdout, stderr } = spawnSync(program, words, {
    cwd: '/',
    env: { PATH: process.env.PATH },
    stdio: ['ignore', 'pipe', 'pipe'],
    encoding: 'utf8',
    timeout: 20_000,
  });
  if (error !== undefined) return error;
  return status === 0 ? stdout.trim() : new Error(`${program}: ${stderr.trim()}`);
}
