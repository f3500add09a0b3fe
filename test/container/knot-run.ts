import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readIfThere } from '../../src/lithos/instance/state-dirs.ts';
import { nativeFile } from '../../src/native/load.ts';
import { until } from '../support/until.ts';
import { makeRoot, ownMaps } from './root.ts';

export const knotProgram = nativeFile('knot');
/** The part of a knot's status file that tests use. */
export interface Reported {
  readonly phase: string;
  readonly knotPid: number;
  readonly pid: number;
  readonly startTime: number;
  readonly startedAtMs: number;
  readonly endedAtMs: number;
  readonly restarts: number;
}

/** Runs knots with the same busybox root, each with its own state folder. */
export function knotRun() {
  const root = makeRoot();
  const started: ChildProcess[] = [];
  const folders: string[] = [];
  let state = '';

  const run = {
    root: root.path,
    /** The state folder of the next plan. */
    state: () => state,
    freshState() {
      state = mkdtempSync(join(tmpdir(), 'stellwerk-knot-'));
      folders.push(state);
    },
    writePlan(argv: readonly string[], more: readonly string[] = []): string {
      const { uidMap, gidMap } = ownMaps();
      const map = (key: string, rows: typeof uidMap) =>
        rows.flatMap(({ inside, outside, count }) => [key, `${inside}`, `${outside}`, `${count}`]);
      const words = [
        ...['name', 'web/worker.0', 'state-dir', state, 'root', root.path, 'cwd', '/', 'uid', '0', 'gid', '0'],
        ...['user', 'mount', 'pid', 'ipc', 'uts', 'net'].flatMap((name) => ['unshare', name]),
        ...map('uid-map', uidMap),
        ...map('gid-map', gidMap),
        ...['proc', '/proc', 'dev', '/dev', 'tmpfs', '/tmp', '65536', '1777'],
        ...['no-new-privileges', 'seccomp', 'default', 'env', 'PATH=/bin', 'output-file', join(state, 'out')],
        ...more,
        ...argv.flatMap((word) => ['argv', word]),
      ];
      const file = join(state, 'plan');
      writeFileSync(file, words.join('\0'));
      return file;
    },
    /** `fds`: descriptors for the knot, from number 3 on. */
    start(argv: readonly string[], more: readonly string[] = [], fds: readonly number[] = []) {
      const child = spawn(knotProgram, ['--plan', run.writePlan(argv, more)], {
        stdio: ['ignore', 'pipe', 'pipe', ...fds],
      });
      started.push(child);
      let messages = '';
      let own = '';
      child.stderr?.on('data', (chunk) => (messages += chunk));
      child.stdout?.on('data', (chunk) => (own += chunk));
      const ended = new Promise<number | null>((resolve) => child.on('close', resolve));
      return { pid: child.pid ?? -1, ended, messages: () => messages, ownOutput: () => own };
    },
    status: (): Reported | null =>
      existsSync(join(state, 'status')) ? (JSON.parse(readFileSync(join(state, 'status'), 'utf8')) as Reported) : null,
    /** The program's output, without the lines that the knot adds. */
    output(file = join(state, 'out')): string {
      // A rotation can rename the file at any moment.
      return (readIfThere(file) ?? '').replace(/^\S+Z: ----- .* -----\n/gm, '');
    },
    until<T>(what: string, look: () => T | false | null | undefined): Promise<T> {
      return until(look, { what, intervalMs: 5, tell: () => ({ status: run.status(), output: run.output() }) });
    },
    running(): Promise<Reported> {
      return run.until('running', () => {
        const now = run.status();
        return now?.phase === 'running' ? now : null;
      });
    },
    gone: (pid: number) =>
      run.until(`the end of ${pid}`, () => {
        try {
          return /^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
        } catch {
          return true; // it has ended, perhaps during the read
        }
      }),
    /** Waits for the knots, because they write to their folders until they have ended. */
    async endAll() {
      const running = started.splice(0).filter((child) => child.exitCode === null && child.signalCode === null);
      for (const child of running) child.kill('SIGKILL');
      await Promise.all(running.map((child) => once(child, 'exit')));
      for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true });
    },
    remove: () => root.remove(),
  };
  return run;
}
