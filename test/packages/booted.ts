import { execFileSync, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ensureText } from '../../src/apps/setup/files.ts';
import { poolFileOf } from '../../src/apps/storage/pool/pool.ts';
import { kernelAlerts } from '../support/cluster/host.ts';
import { missingPrograms } from '../support/skipped.ts';
import { patientNetwork } from '../support/timing.ts';
import { until } from '../support/until.ts';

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
  /** Copies what it has written outside `disk` to a new folder. As one of `layers`, that is its state after a power failure. */
  saveDisk(folder: string): void;
  /** Resolves when it is off, also if it has shut down by itself. */
  readonly ended: Promise<void>;
  /** Kills all its processes at once, like a power failure, and removes its files. Throws if a loop device stays. */
  stop(): Promise<void>;
}

export type Suite = 'bookworm' | 'trixie';

export const repository = join(dirname(fileURLToPath(import.meta.url)), '..', '..');
const bootScript = join(repository, 'test', 'packages', 'boot.sh');

/** Why this host cannot boot a machine; null: it can. */
export function cannotBoot(): string | null {
  if (process.getuid?.() !== 0) return 'needs root';
  if (!existsSync('/dev/loop-control')) return 'needs loop devices';
  return missingPrograms('mmdebstrap', 'unshare', 'nsenter', 'setpriv', 'pivot_root');
}

/** A root with systemd. The first call creates it, which takes a minute. Tests must not change it. */
export function debianRoot(suite: Suite, kind: 'server' | 'firewalls' | 'docker' = 'server'): string {
  return execFileSync(join(repository, 'test', 'packages', 'root.sh'), [suite, kind], { encoding: 'utf8' }).trim();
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
  readonly hostname?: string;
  /** Its agent uses `patientNetwork`. For a host of a cluster whose test is not about timing. */
  readonly patient?: boolean;
  /** A folder that keeps the data of Stellwerk and Docker, also after `stop`. */
  readonly disk?: string;
  /** A folder that keeps all other changes of the root, also after `stop`. It must be on the file system of `tmpdir()`. */
  readonly upper?: string;
  /** Called as soon as the machine has its network namespace. */
  readonly powered?: (machine: Pick<Booted, 'pid'>) => void;
}

/** The kernel frees the loop device when the last mount namespace of the machine has ended. */
async function untilPoolIsDetached(disk: string): Promise<void> {
  const file = poolFileOf(join(disk, 'stellwerk', 'volumes'));
  const devices = (): string => execFileSync('losetup', ['--associated', file], { encoding: 'utf8' });
  if (existsSync(file)) await until(() => devices() === '', { what: 'the release of the loop device', tell: devices });
}

/** Boots a machine and returns after systemd has started everything. */
export async function boot(options: BootOptions = {}): Promise<Booted> {
  const { root = debianRoot('bookworm'), layers = [], cgroups = 'all' } = options;
  // overlayfs needs its work folder on the file system of `upper`.
  const work = mkdtempSync(join(options.upper === undefined ? tmpdir() : dirname(options.upper), 'booted-'));
  const name = basename(work).toLowerCase();
  const { disk = join(work, 'disk') } = options;
  if (options.upper !== undefined) symlinkSync(options.upper, join(work, 'upper'));
  ensureText(join(work, 'upper/etc/cantal/kernel.alerts.yaml'), JSON.stringify({ disable: kernelAlerts }));
  // Not in /etc, where tests look for what a removal of the package has left.
  if (options.patient)
    ensureText(
      join(work, 'upper/usr/local/lib/systemd/system/stellwerk-agent.service.d/timing.conf'),
      `[Service]\nEnvironment="STELLWERK_AGENT_OPTIONS=--network ${patientNetwork}"\n`,
    );
  let log = '';
  // If the test is killed, its machine ends too.
  const words = ['--pdeathsig', 'TERM', bootScript, [...layers, root].join(':'), work, name, cgroups];
  const env = { PATH: process.env.PATH, BOOT_HOSTNAME: options.hostname, BOOT_DISK: disk };
  const power = spawn('setpriv', words, { stdio: ['ignore', 'pipe', 'pipe'], env });
  for (const stream of [power.stdout, power.stderr]) {
    stream.on('data', (chunk) => {
      log += chunk;
    });
  }
  const ended = new Promise<void>((resolve) => power.once('exit', () => resolve()));
  const stop = async (): Promise<void> => {
    if (!existsSync(work)) return;
    power.kill('SIGTERM');
    await ended;
    await untilPoolIsDetached(disk);
    rmSync(work, { recursive: true, force: true });
  };

  const pidFile = join(work, 'pid');
  const reach = async (what: string, holds: () => boolean | Promise<boolean>): Promise<void> => {
    const probe = () => {
      if (power.exitCode !== null) throw new Error(`${name} ended before it ${what}\n${log}`);
      return holds();
    };
    await until(probe, { what: `${name} ${what}`, tell: () => log }).catch(async (error) => {
      await stop();
      throw error;
    });
  };
  await reach('started', () => existsSync(pidFile));
  const pid = Number(readFileSync(pidFile, 'utf8'));
  options.powered?.({ pid });

  const run: Booted['run'] = (script, { timeoutMs = 180_000, input = '' } = {}) =>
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
        // Node.js can report the exit of several children at once, before it has polled their output. The second
        // callback runs after another poll, which reads all that the child has written.
        setImmediate(() => setImmediate(() => resolve({ code: code ?? number, output })));
      });
      child.stdin.on('error', () => {});
      child.stdin.end(input);
    });
  const booted = async (): Promise<boolean> =>
    /^(running|degraded)/.test((await run('systemctl is-system-running --wait 2>/dev/null')).output);
  await reach('came up', booted);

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
    async until(script, timeoutMs = 180_000) {
      let last: Said = { code: 0, output: '' };
      const succeeds = async (): Promise<boolean> => {
        last = await run(script);
        return last.code === 0;
      };
      const tell = (): string => `it still ends with ${last.code}:\n${last.output}`;
      await until(succeeds, { what: script, limitMs: timeoutMs, spares: true, tell });
      return last.output;
    },
    copyIn(from, to) {
      cpSync(from, `/proc/${pid}/root${to}`, { recursive: true, verbatimSymlinks: true, preserveTimestamps: true });
    },
    ended,
    saveDisk: (folder) => void execFileSync('cp', ['-a', join(work, 'upper'), folder]),
    stop,
  };
}
