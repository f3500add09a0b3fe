import { type ChildProcessByStdio, execFileSync, type SpawnSyncReturns, spawn, spawnSync } from 'node:child_process';
import { chmodSync, chownSync, cpSync, existsSync, lstatSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Readable } from 'node:stream';
import { packageRoot } from '../../../src/native/load.ts';
import { type Medium, scratchFolder } from '../../support/scratch.ts';
import { isThorough } from '../../support/thorough.ts';

/** Unique for this process, because several test runs may share a machine. */
export const account = `vagga-test-${process.pid}`;
const deadlineMs = 120_000; // a busy machine

export type Who = 'user' | 'root';

/** Why rootless containers cannot be tested on this host; null: they can. */
export function missingForRootless(): string | null {
  if (process.getuid?.() !== 0) return 'needs root to make a user';
  if (!existsSync('/bin/busybox')) return '/bin/busybox is missing (apt-get install busybox-static)';
  const missing = ['useradd', 'newuidmap', 'newgidmap', 'setpriv', 'ps', 'python3'].find(
    (program) => spawnSync('sh', ['-c', `command -v ${program}`]).status !== 0,
  );
  if (missing !== undefined) return `${missing} is missing (apt-get install passwd uidmap util-linux procps python3)`;
  return null;
}

export interface Project {
  readonly folder: string;
  /** Runs the Node program that `vagga` starts if the fast path does not apply. */
  vagga(args: readonly string[], options?: LaunchOptions): SpawnSyncReturns<string>;
  /**
   * Like `vagga`, but this process can answer requests meanwhile. Allows more time, because it may build a
   * distribution.
   */
  vaggaServed(args: readonly string[], options?: LaunchOptions): Promise<Ended>;
  /** Runs the installed program `vagga`, which tries the fast path first. */
  installed(args: readonly string[], options?: LaunchOptions): SpawnSyncReturns<string>;
  /** The arguments for it. */
  program(args: readonly string[]): readonly string[];
  /** Like `vagga`, but does not wait for the end. */
  start(args: readonly string[], options?: LaunchOptions): ReturnType<typeof spawn>;
  /** The words of the same command, for a terminal. */
  words(args: readonly string[]): readonly string[];
  file(path: string): string;
}

export interface Ended {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

interface LaunchOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Replace the content of /etc/subuid and /etc/subgid. */
  readonly subuid?: string;
  readonly subgid?: string;
  readonly timeoutMs?: number;
}

/** Creates a user with subordinate ids, projects for this user and for root, and a base root as `root.tar.gz`. */
export async function vaggaHost(medium?: Medium) {
  const source = (path: string): string => join(packageRoot(), path);
  const { dir: home, remove: removeHome } = scratchFolder('vagga-test-', medium);
  changeAccount('useradd', '--no-create-home', '--home-dir', home, '--shell', '/bin/sh');
  const id = (kind: string): number => Number(spawnSync('id', [kind, account], { encoding: 'utf8' }).stdout);
  const [uid, gid] = [id('-u'), id('-g')];
  chownSync(home, uid, gid);
  const tar = makeBase(home);

  const project = (who: Who, yaml: string, files: Readonly<Record<string, string>> = {}): Project => {
    const folder = mkdtempSync(join(home, 'project-'));
    chmodSync(folder, 0o755); // non-root users of containers need access too
    cpSync(tar, join(folder, 'root.tar.gz'));
    for (const [path, text] of Object.entries({ ...files, 'vagga.yaml': yaml })) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), text);
    }
    if (who === 'user') spawnSync('chown', ['-R', `${uid}:${gid}`, folder]);
    const asUser = who === 'user' ? ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups'] : [];
    const program = (args: readonly string[]): readonly string[] => [...asUser, source('bin/vagga'), ...args];
    const inNode = [process.execPath, source('bin/vagga-node.cjs')];
    const words = (args: readonly string[]): readonly string[] => [...asUser, ...inNode, ...args];
    const environment = { PATH: process.env.PATH ?? '', HOME: home, TERM: 'vt100' };
    const withOptions = (given: readonly string[], { cwd = folder, env = {}, subuid, subgid }: LaunchOptions) => {
      const script = 'mount --bind "$0" /etc/subuid && mount --bind "$1" /etc/subgid && shift && exec "$@"';
      const files = [subuid ?? '/etc/subuid', subgid ?? '/etc/subgid'];
      const other = subuid === undefined ? [] : [...withOwnMounts, 'sh', '-c', script, ...files];
      const [first = '', ...rest] = [...other, ...given];
      return { program: first, rest, options: { cwd, env: { ...environment, ...env } } };
    };
    const runToEnd = (given: readonly string[], more: LaunchOptions) => {
      const { program: first, rest, options } = withOptions(given, more);
      const timeout = more.timeoutMs ?? deadlineMs;
      return spawnSync(first, rest, { ...options, encoding: 'utf8', timeout, input: '' });
    };
    return {
      folder,
      words,
      file: (path) => join(folder, path),
      vagga: (args, more = {}) => runToEnd(words(args), more),
      program,
      installed: (args, more = {}) => runToEnd(program(args), more),
      vaggaServed: (args, more = {}) => {
        const { program: first, rest, options } = withOptions(words(args), more);
        const timeout = 5 * deadlineMs;
        return ended(spawn(first, rest, { ...options, timeout, stdio: ['ignore', 'pipe', 'pipe'] }));
      },
      start: (args, more = {}) => {
        const { program: first, rest, options } = withOptions(words(args), more);
        return spawn(first, rest, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
      },
    };
  };
  return {
    uid,
    gid,
    project,
    /** The user's processes as printed by `ps`. */
    processes: () => spawnSync('ps', ['-u', String(uid), '-o', 'pid=,args='], { encoding: 'utf8' }).stdout.trim(),
    remove: () => {
      spawnSync('pkill', ['-KILL', '-u', String(uid)]);
      // --force: the killed processes may not have ended yet.
      changeAccount('userdel', '--force');
      removeHome();
    },
  };
}

function ended(child: ChildProcessByStdio<null, Readable, Readable>): Promise<Ended> {
  const texts = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (part: string) => {
      texts[name] += part;
    });
  }
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (status) => resolve({ status, ...texts }));
  });
}

const accountsLock = join(tmpdir(), 'vagga-test-accounts.lock');

/**
 * Runs a command that mounts its own /etc/subuid. useradd and userdel replace that file, which removes the mounts on it
 * in all namespaces, so they wait until the command has ended.
 */
export const withOwnMounts = ['flock', '--shared', '--close', accountsLock, 'unshare', '--mount'] as const;

/** useradd and userdel fail while another one has locked /etc/passwd, so the test files take turns. */
function changeAccount(program: 'useradd' | 'userdel', ...options: readonly string[]): void {
  execFileSync('flock', [accountsLock, program, ...options, account], { stdio: 'pipe' });
}

/** Busybox with a link for each of its programs, and other files that distributions have. */
function makeBase(home: string): string {
  const root = join(home, 'base');
  for (const folder of ['bin', 'usr/bin', 'usr/local/bin', 'etc', 'var/lib', 'data']) {
    mkdirSync(join(root, folder), { recursive: true });
  }
  cpSync('/bin/busybox', join(root, 'bin/busybox'));
  spawnSync('/bin/busybox', ['--install', '-s', join(root, 'bin')]);
  spawnSync('sh', ['-c', `cd ${root}/bin; for link in *; do [ -L "$link" ] && ln -sf busybox "$link"; done`]);
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0:root:/:/bin/sh\n');
  writeFileSync(join(root, 'data/one'), 'one\n');
  writeFileSync(join(root, 'usr/local/bin/which-one'), '#!/bin/sh\necho local\n', { mode: 0o755 });
  writeFileSync(join(root, 'usr/bin/which-one'), '#!/bin/sh\necho other\n', { mode: 0o755 });
  const tar = join(home, 'root.tar.gz');
  const packed = spawnSync('tar', ['-C', root, '--owner=0', '--group=0', '-czf', tar, '.']);
  if (packed.status !== 0) throw new Error(`tar: ${packed.stderr}`);
  return tar;
}

/** The permission bits of the file itself, not of a link's target. */
export const mode = (path: string): number => lstatSync(path).mode & 0o7777;

/** For features that build on starting and building containers. Other tests cover those two for root as well. */
export const usualUsers: readonly Who[] = isThorough ? ['user', 'root'] : ['user'];
