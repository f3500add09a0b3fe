// While a host is off, its volumes may continue on other hosts. After a boot, its process configs may therefore name
// outdated folders, and a program would accept writes that the volume never gets.

import { spawn } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { removeFile, replaceFile } from '../../base/replace-file.ts';
import type { MasterConfig } from '../config/master-config.ts';
import { readIfThere } from '../instance/state-dirs.ts';
import type * as messages from './messages.ts';

export type Confirmation = messages.Confirmation;

/** The survivor of two hosts can have no leader, and must still run its programs. */
export const bootWaitMs = 60_000;
const maxBootSeconds = 180;

/**
 * Resolves when systemd has ended the boot, and at once without systemd. The agent starts only when the network is
 * online, for which systemd waits two minutes if any link stays down.
 */
export function endOfBoot(): Promise<void> {
  if (!existsSync('/run/systemd/system')) return Promise.resolve();
  return new Promise((resolve) => {
    const child = spawn('timeout', [`${maxBootSeconds}`, 'systemctl', 'is-system-running', '--wait'], {
      stdio: 'ignore',
    });
    for (const event of ['error', 'exit']) child.once(event, () => resolve());
    child.unref();
  });
}

export type Folders = Pick<MasterConfig, 'processesDir' | 'runtimeDir'>;

const settingOf = ({ processesDir }: Folders): string => join(processesDir, '.wait-at-boot');
/** A boot empties this folder, and a restart of the tree does not. */
const endOf = ({ runtimeDir }: Folders): string => join(runtimeDir, 'boot-wait-ended');
const refusalOf = ({ runtimeDir }: Folders): string => join(runtimeDir, 'boot-refused');

export function waitsAtBoot(folders: Folders): boolean {
  return existsSync(settingOf(folders));
}

/** `alone`: the containers have started without a confirmation. */
export function bootStageOf(folders: Folders): 'waiting' | 'alone' | 'confirmed' {
  const end = readIfThere(endOf(folders));
  if (end === null) return waitsAtBoot(folders) ? 'waiting' : 'confirmed';
  return end === 'alone' ? 'alone' : 'confirmed';
}

export function noteEndOfBootWait(folders: Folders, stage: 'alone' | 'confirmed'): void {
  replaceFile(endOf(folders), stage, { durable: false });
  if (stage === 'confirmed') rmSync(refusalOf(folders), { force: true });
}

/** Whether the agent has called the configs outdated since the boot, and has not confirmed them later. */
export function isRefused(folders: Folders): boolean {
  return existsSync(refusalOf(folders));
}

export function noteRefusal(folders: Folders): void {
  replaceFile(refusalOf(folders), '', { durable: false });
}

export function setWaitAtBoot(folders: Folders, isWanted: boolean): void {
  if (!isWanted) removeFile(settingOf(folders));
  else if (!waitsAtBoot(folders)) replaceFile(settingOf(folders), '', { durable: true });
}
