import { execFileSync, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { missingPrograms } from '../support/skipped.ts';

/** The result of a command in the machine. */
export interface Said {
  /** 128 + N if signal N ended it. */
  readonly code: number;
  /** Standard output and standard error together. */
  readonly output: string;
}

/** A Debian in namespaces of this host with systemd as process 1. Its network has only `lo`. */
export interface Booted {
  readonly name: string;
  /** Pid of its init on this host. */
  readonly pid: number;
  /** The path to its files on this host while it runs. */
  readonly root: string;
  /** Runs a script of sh(1) as root, outside all units. `input` is its standard input. */
  run(script: string, options?: { readonly timeoutMs?: number; readonly input?: string }): Promise<Said>;
  /** The same, but throws with the output if the exit code is not 0. */
  must(script: string, options?: { readonly timeoutMs?: number; readonly input?: string }): Promise<string>;
  /** Repeats the script until its exit code is 0. Throws after `timeoutMs` with the last output. */
  until(script: string, timeoutMs?: number): Promise<string>;
  /** Copies a file or folder of this host into the machine. */
  copyIn(from: string, to: string): void;
  /** Kills all its processes at once, like a power failure, and removes its files. */
  stop(): Promise<void>;
}

export type Suite = 'bookworm' | 'trixie';

/** Packages of a typical server, and those that the tests need. */
const packages = ['systemd-sysv', 'dbus', 'sudo', 'curl', 'ca-certificates', 'iproute2', 'procps', 'busybox-static'];
/** Packages with their units, which are disabled: only the tests of apps start them. */
const servers = { nginx: 'nginx.service', 'openssh-server': 'ssh.service' };

export const repository = join(dirname(fileURLToPath(import.meta.url)), '..', '..');
const bootScript = join(repository, 'test', 'packages', 'boot.sh');

/** Why this host cannot boot a machine; null: it can. */
export function cannotBoot(): string | null {
  if (process.getuid?.() !== 0) return 'needs root';
  return missingPrograms('debootstrap', 'unshare', 'nsenter', 'setpriv', 'pivot_root');
}

/**
 * A root with systemd in `.stellwerk/roots`. debootstrap(8) creates it at the first call, which takes a minute. Tests
 * must not change it.
 */
export function debianRoot(suite: Suite): string {
  const root = join(repository, '.stellwerk', 'roots', suite);
  if (existsSync(join(root, 'usr', 'sbin', 'nginx'))) return root;
  const fresh = `${root}.${process.pid}`;
  mkdirSync(fresh, { recursive: true });
  try {
    const words = ['--variant=minbase', `--include=${[...packages, ...Object.keys(servers)].join(',')}`, suite, fresh];
    execFileSync('debootstrap', words, { stdio: ['ignore', 'ignore', 'inherit'] });
    rmSync(join(fresh, 'var', 'cache', 'apt', 'archives'), { recursive: true, force: true });
    for (const unit of Object.values(servers))
      rmSync(join(fresh, 'etc/systemd/system/multi-user.target.wants', unit), { force: true });
    rmSync(root, { recursive: true, force: true });
    renameSync(fresh, root);
  } finally {
    rmSync(fresh, { recursive: true, force: true });
  }
  return root;
}

export interface BootOptions {
  /** Default: `debianRoot('bookworm')`. It is not changed. */
  readonly root?: string;
  /** Folders that are mounted over the root, uppermost first. They are not changed. */
  readonly layers?: readonly string[];
  /**
   * `unified`: only cgroup v2, without the controllers that v1 uses on this host. Default: all hierarchies of this
   * host.
   */
  readonly cgroups?: 'all' | 'unified';
}

const bootMs = 60_000;

/** Boots a machine and returns after systemd has started everything. */
export async function boot(options: BootOptions = {}): Promise<Booted> {
  const { root = debianRoot('bookworm'), layers = [], cgroups = 'all' } = options;
  const work = mkdtempSync(join(tmpdir(), 'booted-'));
  const name = basename(work).toLowerCase();
  let log = '';
  // If the test is killed, its machine ends too.
  const words = ['--pdeathsig', 'TERM', bootScript, [...layers, root].join(':'), work, name, cgroups];
  const power = spawn('setpriv', words, { stdio: ['ignore', 'pipe', 'pipe'], env: { PATH: process.env.PATH } });
  for (const stream of [power.stdout, power.stderr]) {
    stream.on('data', (chunk) => {
      log += chunk;
    });
  }
  const ended = new Promise<void>((resolve) => power.once('exit', () => resolve()));
  const stop = async (): Promise<void> => {
    power.kill('SIGTERM');
    await ended;
    rmSync(work, { recursive: true, force: true });
  };

  const pidFile = join(work, 'pid');
  const until = async (what: string, look: () => boolean | Promise<boolean>, deadline: number): Promise<void> => {
    while (!(await look())) {
      if (Date.now() > deadline || power.exitCode !== null) {
        await stop();
        throw new Error(`${name}: ${what}\n${log}`);
      }
      await sleep(50);
    }
  };
  const deadline = Date.now() + bootMs;
  await until('did not start', () => existsSync(pidFile), deadline);
  const pid = Number(readFileSync(pidFile, 'utf8'));

  const run: Booted['run'] = (script, { timeoutMs = 60_000, input = '' } = {}) =>
    new Promise((resolve, reject) => {
      const child = spawn('nsenter', [`--target=${pid}`, '--all', '--root', '--wdns=/', 'sh', '-c', script], {
        env: { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root', LANG: 'C.UTF-8' },
      });
      let output = '';
      for (const stream of [child.stdout, child.stderr]) {
        stream.on('data', (chunk) => {
          output += chunk;
        });
      }
      const timer = setTimeout(() => {
        child.kill('SIGKILL');
        reject(new Error(`${script}\nno end within ${timeoutMs} ms; so far it said:\n${output}`));
      }, timeoutMs);
      child.once('error', reject);
      // Waits for "exit" instead of "close", because background processes may keep the output open.
      child.once('exit', (code, signal) => {
        clearTimeout(timer);
        const number = signal === null ? 0 : 128 + (signal === 'SIGKILL' ? 9 : 15);
        setImmediate(() => resolve({ code: code ?? number, output }));
      });
      child.stdin.on('error', () => {});
      child.stdin.end(input);
    });
  const booted = async (): Promise<boolean> =>
    /^(running|degraded)/.test((await run('systemctl is-system-running 2>/dev/null')).output);
  await until('did not come up', booted, deadline);

  return {
    name,
    pid,
    root: `/proc/${pid}/root`,
    run,
    async must(script, how) {
      const { code, output } = await run(script, how);
      if (code !== 0) throw new Error(`${script}\nended with ${code}:\n${output}`);
      return output;
    },
    async until(script, timeoutMs = 20_000) {
      for (const end = Date.now() + timeoutMs; ; await sleep(100)) {
        const { code, output } = await run(script);
        if (code === 0) return output;
        if (Date.now() > end) throw new Error(`${script}\nstill ends with ${code} after ${timeoutMs} ms:\n${output}`);
      }
    },
    copyIn(from, to) {
      cpSync(from, `/proc/${pid}/root${to}`, { recursive: true, verbatimSymlinks: true, preserveTimestamps: true });
    },
    stop,
  };
}
