import { type ChildProcess, type SpawnOptions, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { childrenOf, readProc } from '../proc.ts';

/** Reaps orphans, and exits when its input ends. So no process outlives a test that was killed. */
const init = "$SIG{CHLD} = 'IGNORE'; $| = 1; print qq(up\\n); 1 while <STDIN>";

/** Processes in their own pid and mount namespaces. They can all be ended at once, as by a power failure. */
export class Machine {
  readonly #unshare: ChildProcess;
  readonly #init: number;

  private constructor(unshare: ChildProcess) {
    const [pid] = childrenOf(unshare.pid);
    if (pid === undefined) throw new Error('unshare(1) cannot create a pid namespace');
    this.#unshare = unshare;
    this.#init = pid;
  }

  /** `within`: the words that run a program in its network namespace. `folders`: those that it needs. */
  static async boot([program = '', ...within]: readonly string[], folders: readonly string[]): Promise<Machine> {
    const words = [
      ...within,
      'unshare',
      '--mount',
      '--pid',
      '--fork',
      '--kill-child',
      '--mount-proc',
      'perl',
      '-e',
      init,
    ];
    const unshare = spawn(program, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(unshare.stdout, 'readable');
    const machine = new Machine(unshare);
    machine.#detachForeignMounts(folders);
    return machine;
  }

  /** The machine has copies of the mounts of other tests. It would keep their disks busy, and report them as full. */
  #detachForeignMounts(folders: readonly string[]): void {
    const foreign = readFileSync(`/proc/${this.#init}/mountinfo`, 'utf8')
      .split('\n')
      .map((line) => line.split(' ')[4] ?? '')
      .filter((point) => point.startsWith(`${tmpdir()}/`))
      .filter((point) => !folders.some((own) => `${own}/`.startsWith(`${point}/`) || point.startsWith(`${own}/`)));
    // Some may be gone already, so the exit code does not matter.
    if (foreign.length > 0) spawnSync('nsenter', [`--target=${this.#init}`, '--mount', 'umount', '-ln', ...foreign]);
  }

  /** Returns nsenter(1), which is the parent of the program. */
  spawn(words: readonly string[], { cwd = '/', ...options }: SpawnOptions): ChildProcess {
    const enter = ['--target', String(this.#init), '--pid', '--mount', '--net', '--', 'env', `--chdir=${cwd}`];
    return spawn('nsenter', [...enter, ...words], options);
  }

  /** Translates a pid of the machine into one that this process can use. */
  outerPid(pid: number): number {
    const depth = pidsOf(this.#init).length - 1;
    const namespace = readlinkSync(`/proc/${this.#init}/ns/pid`);
    const isInside = (outer: number): boolean => {
      const level = pidsOf(outer).length - 1;
      if (level > depth) return isInside(Number(statusOf(outer, 'PPid')));
      return level === depth && readlinkSync(`/proc/${outer}/ns/pid`) === namespace;
    };
    const found = readdirSync('/proc')
      .map(Number)
      .find((outer) => pidsOf(outer)[depth] === pid && isInside(outer));
    if (found === undefined) throw new Error(`the machine has no process ${pid}`);
    return found;
  }

  /** Resolves when all its processes have ended. */
  async halt(): Promise<void> {
    this.#unshare.stdin?.end();
    if (isRunning(this.#unshare)) await once(this.#unshare, 'exit');
  }
}

/** Signals the program of `Machine.spawn`, and waits for its end. */
export async function endProgram(parent: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  while (isRunning(parent)) {
    const [pid] = childrenOf(parent.pid);
    if (pid === undefined) await sleep(5);
    else await Promise.all([once(parent, 'exit'), process.kill(pid, signal)]);
  }
}

export function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}

/** The pid of a process in each of its namespaces, outermost first. */
function pidsOf(pid: number): readonly number[] {
  return statusOf(pid, 'NSpid')?.split('\t').map(Number) ?? [];
}

function statusOf(pid: number, field: string): string | undefined {
  return new RegExp(`^${field}:\t(.*)$`, 'm').exec(readProc(`${pid}/status`))?.[1];
}
