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
    const found = allPids().find((outer) => pidsOf(outer)[depth] === pid && this.#has(outer, depth));
    if (found === undefined) throw new Error(`the machine has no process ${pid}`);
    return found;
  }

  /** Stops all its processes, while its kernel still answers. Returns the function that lets them continue. */
  freeze(): () => void {
    const depth = pidsOf(this.#init).length - 1;
    const stopped = new Set<number>();
    const others = () => allPids().filter((pid) => pid !== this.#init && !stopped.has(pid) && this.#has(pid, depth));
    // A process may start another one before it stops.
    for (let found = others(); found.length > 0; found = others()) {
      for (const pid of found) {
        stopped.add(pid);
        signalUnlessEnded(pid, 'SIGSTOP');
      }
    }
    return () => {
      for (const pid of stopped) signalUnlessEnded(pid, 'SIGCONT');
      continueNsenters();
      for (const delayMs of [200, 2_000]) setTimeout(continueNsenters, delayMs).unref();
    };
  }

  /** `depth`: that of the machine's pid namespace. */
  #has(outer: number, depth: number): boolean {
    const level = pidsOf(outer).length - 1;
    if (level > depth) return this.#has(Number(statusOf(outer, 'PPid')), depth);
    return level === depth && namespaceOf(outer) === namespaceOf(this.#init);
  }

  /** Resolves when all its processes have ended. */
  async halt(): Promise<void> {
    this.#unshare.stdin?.end();
    if (isRunning(this.#unshare)) await once(this.#unshare, 'exit');
  }
}

/** nsenter(1) stops itself when it notices that its child has stopped, even if that has continued since. It then reaps nothing. */
function continueNsenters(parent = process.pid): void {
  for (const pid of childrenOf(parent).filter((each) => readProc(`${each}/comm`) === 'nsenter\n')) {
    continueNsenters(pid);
    signalUnlessEnded(pid, 'SIGCONT');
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

export function signalUnlessEnded(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

function allPids(): readonly number[] {
  return readdirSync('/proc').map(Number).filter(Number.isInteger);
}

/** Null if the process has ended. */
function namespaceOf(pid: number): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/pid`);
  } catch {
    return null;
  }
}

/** The pid of a process in each of its namespaces, outermost first. */
function pidsOf(pid: number): readonly number[] {
  return statusOf(pid, 'NSpid')?.split('\t').map(Number) ?? [];
}

function statusOf(pid: number, field: string): string | undefined {
  return new RegExp(`^${field}:\t(.*)$`, 'm').exec(readProc(`${pid}/status`))?.[1];
}
