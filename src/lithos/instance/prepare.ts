import { chmodSync, chownSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import { containerAddon, isFailure } from '../../native/container.ts';
import { symlinkBetween } from '../config/mounts.ts';
import type { DesiredInstance, Preparation } from './desired.ts';
import { contentOf } from './follow-files.ts';

/**
 * Creates the host files that an instance needs: copies of hosts and resolv.conf, and volume folders. Call it before
 * each start, after creating the state dir. Returns null on success, or the reason why the start must wait.
 */
export function prepareInstance({ preparations }: Pick<DesiredInstance, 'preparations'>): { message: string } | null {
  for (const preparation of preparations) {
    try {
      const message = prepare(preparation);
      if (message !== null) return { message };
    } catch (error) {
      const { syscall, code, path = preparation.path, message } = error as NodeJS.ErrnoException;
      return { message: syscall === undefined ? message : `prepare: ${syscall}: ${path}: ${code}` };
    }
  }
  return null;
}

function close(folder: string, group: number): void {
  const isShared = group !== 0 && process.getuid?.() === 0;
  chmodSync(folder, isShared ? 0o710 : 0o700);
  if (isShared) chownSync(folder, -1, group);
}

function prepare(preparation: Preparation): string | null {
  switch (preparation.kind) {
    case 'file': {
      const { path, mode } = preparation;
      // Another running container may have the old file mounted. Renaming leaves that file intact.
      replaceFile(path, contentOf(preparation), { mode, durable: false });
      return null;
    }
    case 'mount-point':
      mkdirSync(dirname(preparation.path), { recursive: true });
      writeFileSync(preparation.path, '', { flag: 'a', mode: 0o644 });
      return null;
    case 'base':
      mkdirSync(preparation.path, { recursive: true, mode: 0o755 });
      if (preparation.onlyFor !== undefined) close(preparation.path, preparation.onlyFor);
      return null;
    case 'folder': {
      const { base, path, mode, uid, gid, fresh } = preparation;
      if (fresh) rmSync(path, { recursive: true, force: true });
      const link = symlinkBetween(base, path);
      if (link !== null) return `prepare: ${link} is a symbolic link`;
      // The check above only provides a clear message. This call guards against a race with a container.
      const made = containerAddon().makeFolder(base, path, mode, uid, gid);
      return isFailure(made) ? `prepare: ${made.message}` : null;
    }
    case 'beneath': {
      const link = symlinkBetween(preparation.base, preparation.path);
      return link === null ? null : `prepare: ${link} is a symbolic link`;
    }
    default:
      return preparation satisfies never;
  }
}
