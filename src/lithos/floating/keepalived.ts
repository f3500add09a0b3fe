// Runs the host's keepalived beside any other one. It outlives the tree, and the next tree finds it by its pid files.
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, realpathSync, rmSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findProgram } from '../../base/find-program.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { readThread } from '../daemons/threads.ts';
import { readIfThere } from '../instance/state-dirs.ts';
import scriptText from './floating.sh';

export interface Keepalived {
  /** The words that run floating.sh. */
  script(): string;
  /** Starts or reloads it, and replaces one that is frozen. Throws if it does not run afterwards. */
  run(program: string, config: string): Promise<void>;
  /** It hands its addresses over at once, and is asked to before this returns. */
  stop(): Promise<void>;
  /** Empty after a success, and null before the first result. */
  hookResult(ip: string): string | null;
}

const waitMs = 5_000;

export function keepalivedIn(folder: string): Keepalived {
  const [configFile, script] = [join(folder, 'keepalived.conf'), join(folder, 'floating.sh')];
  const pidFiles = [join(folder, 'keepalived.pid'), join(folder, 'vrrp.pid')] as const;

  function pidIn(file: string): number | null {
    const pid = Number.parseInt(readIfThere(file) ?? '', 10);
    return pid > 0 && readIfThere(`/proc/${pid}/cmdline`)?.includes(configFile) ? pid : null;
  }

  const pids = (): readonly number[] => pidFiles.flatMap((file) => pidIn(file) ?? []);

  function signal(targets: readonly number[], name: NodeJS.Signals): void {
    for (const pid of targets) {
      try {
        process.kill(pid, name);
      } catch {
        // It has just ended.
      }
    }
  }

  async function waitFor(isDone: () => boolean): Promise<boolean> {
    for (const endMs = performance.now() + waitMs; !isDone() && performance.now() < endMs;) await sleep(20);
    return isDone();
  }

  /** A keepalived that was killed leaves its addresses, and other hosts take them too. */
  async function end(name: NodeJS.Signals): Promise<void> {
    signal(pids(), name);
    if (!(await waitFor(() => pids().length === 0))) signal(pids(), 'SIGKILL');
    for (const [, address = '', link = ''] of (readIfThere(configFile) ?? '').matchAll(/^ +(\S+) dev (\S+)$/gm)) {
      const family = isIPv4(address.replace(/\/.*/, '')) ? '-4' : '-6';
      spawnSync(findProgram('ip') ?? 'ip', [family, 'address', 'delete', address, 'dev', link], { timeout: waitMs });
    }
    rmSync(folder, { recursive: true, force: true });
  }

  function write(file: string, text: string): boolean {
    if (readIfThere(file) === text) return false;
    mkdirSync(folder, { recursive: true });
    chmodSync(folder, 0o700);
    replaceFile(file, text, { mode: 0o600, durable: false });
    return true;
  }

  async function start(program: string): Promise<void> {
    const words = [program, '--vrrp', '--use-file', configFile, '--pid', pidFiles[0], '--vrrp_pid', pidFiles[1]];
    spawnSync('/bin/bash', [script, 'start', ...words], { env: {}, stdio: 'ignore', timeout: waitMs });
    if (!(await waitFor(() => pids().length === pidFiles.length))) throw new Error('keepalived ends at its start');
  }

  return {
    // keepalived warns of a link in the path, and the folder may be mounted with noexec.
    script: () => `${realpathSync('/bin/bash')} ${script}`,
    async run(program, config) {
      const running = pids();
      const isSound =
        running.length === pidFiles.length && running.every((pid) => readThread(pid)?.state !== 'stopped');
      if (!isSound) await end('SIGKILL');
      write(script, scriptText);
      const isChanged = write(configFile, config);
      if (!isSound) await start(program);
      else if (isChanged) signal(running.slice(0, 1), 'SIGHUP');
    },
    stop: () => end('SIGTERM'),
    hookResult: (ip) => readIfThere(join(folder, `${ip}.result`)),
  };
}
