import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Owner } from '../../../apps/setup/files.ts';
import { packageRoot } from '../../../native/load.ts';
import { programNames } from '../../program/names.ts';
import { accountOf, must, run } from './programs.ts';

const unit = 'stellwerk-agent.service';
const user = 'stellwerk';

/**
 * Makes sure that the service is installed. The Debian package brings it. From an unpacked archive, this installs it.
 * Returns what it did, or null.
 */
export function ensureService(root = packageRoot()): string | null {
  if (!existsSync('/run/systemd/system')) {
    throw new Error(
      'systemd does not run on this host, so there is no service to start. Write the files yourself and start "stellwerk agent": see "Without systemd" in docs/reference/operations.md',
    );
  }
  if (run('systemctl', 'cat', unit).ok) return null;
  const packaging = join(root, 'packaging');
  if (!existsSync(join(packaging, 'systemd', unit))) {
    throw new Error(
      `the service ${unit} is not installed. Install the Debian package, or unpack the archive into /opt and run its bin/stellwerk setup`,
    );
  }
  installService(root, packaging);
  return `installed the services of ${root}; the folder must stay there`;
}

function installService(root: string, packaging: string): void {
  for (const name of programNames) {
    const link = join('/usr/bin', name);
    if (!existsSync(link)) symlinkSync(join(root, 'bin', name), link);
  }
  for (const [from, to] of [
    ['sysusers.d', '/etc/sysusers.d'],
    ['tmpfiles.d', '/etc/tmpfiles.d'],
    ['systemd', '/etc/systemd/system'],
  ] as const) {
    copyFolder(join(packaging, from), to);
  }
  must('systemd-sysusers', '/etc/sysusers.d/stellwerk.conf');
  const folders = '/etc/tmpfiles.d/stellwerk.conf';
  // systemd before version 252 refuses the prefix ":", which applies a mode or an owner only to new files.
  if (Number(/\d+/.exec(must('systemctl', '--version'))?.[0]) < 252) {
    writeFileSync(folders, readFileSync(folders, 'utf8').replaceAll(' :', ' '));
  }
  must('systemd-tmpfiles', '--create', folders);
  must('systemctl', 'daemon-reload');
}

/** Unlike cpSync, it does not give new folders the modes of the unpacked ones. */
export function copyFolder(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const copy = entry.isDirectory() ? copyFolder : copyFileSync;
    copy(join(from, entry.name), join(to, entry.name));
  }
}

export function agentOwner(): Owner {
  const account = accountOf(user);
  if (account !== null) return account;
  throw new Error(`the user ${user} is missing. Install the package again, or run: systemd-sysusers`);
}

/** A failure is no error, because a host without a tree can still be in the cluster. */
export function startTree(): void {
  run('systemctl', 'enable', '--quiet', '--now', 'lithos-tree.service');
}

/** Returns when `ask` succeeds. The findings that setup prints afterwards explain a failure. */
export async function startKeeper(ask: () => Promise<unknown>): Promise<void> {
  run('systemctl', 'start', 'stellwerk-pool.service');
  if (!run('systemctl', 'start', 'stellwerk-keeper.service').ok) return;
  const deadline = Date.now() + 30_000;
  while (Date.now() < deadline && !(await ask().then(Boolean, () => false))) await sleep(100);
}

export function reloadAgent(): void {
  must('systemctl', 'reload', unit);
}

export function stopAgent(): void {
  must('systemctl', 'stop', unit);
}

/** systemd completes the restart even if the caller is killed. */
export function restartAgent(): void {
  must('systemctl', 'restart', unit);
}

/** Whether the agent runs and has started after the last change of these files. */
export function isCurrent(files: readonly string[]): boolean {
  if (!run('systemctl', 'is-active', '--quiet', unit).ok) return false;
  const started = Number(must('systemctl', 'show', '--property=ExecMainStartTimestampMonotonic', '--value', unit));
  const agoMs = Number(process.hrtime.bigint() / 1_000_000n) - started / 1000;
  return files.every((file) => statSync(file).mtimeMs < Date.now() - agoMs);
}

/** Starts the agent with its new configuration, now and at each boot. `between` runs while it is stopped. */
export function restart(between: () => void = () => {}): void {
  stopAgent();
  between();
  const enabled = run('systemctl', 'enable', '--quiet', unit);
  const started = run('systemctl', 'start', unit);
  if (started.ok && enabled.ok) return;
  const log = run('journalctl', '--unit', unit, '--lines', '5', '--output', 'cat', '--no-pager').output;
  throw new Error(
    `the service ${unit} does not start: ${started.ok ? enabled.output : started.output}\n${log}\nCorrect this and run the same command again`,
  );
}
