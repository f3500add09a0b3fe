import { closeSync, fstatSync, lstatSync, openSync, readSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { allowedBytes, type Space } from '../../base/disk-budget.ts';
import { entriesOf } from '../../base/folder-entries.ts';
import { groupBy } from '../../base/group-by.ts';
import { containerAddon, isFailure } from '../../native/container.ts';
import type { LogLimit } from '../config/master-config.ts';

/**
 * Rotates a log that has reached its limit, and returns whether it did. Knots rotate the files that they write. The
 * tree rotates the remaining ones.
 */
export function limitLog(path: string, { bytes, files }: LogLimit): boolean {
  if (bytes === null || logSize(path) < bytes) return false;
  const addon = containerAddon();
  // The same lock as in native/knot/output.cc. If a knot holds it, the knot replaces the file.
  const lock = addon.tryLock(path);
  if (lock === null || isFailure(lock)) return false;
  try {
    if (fstatSync(lock).ino !== lstatSync(path).ino) return false;
    if (files === 0) rmSync(path);
    for (let number = files; number > 0; number--) {
      const from = number === 1 ? path : `${path}.${number - 1}`;
      if (logSize(from) >= 0) renameSync(from, `${path}.${number}`);
    }
    return true;
  } finally {
    addon.closeFd(lock);
  }
}

/** Returns -1 if the path is missing or not a regular file. */
export function logSize(path: string): number {
  const found = lstatSync(path, { throwIfNoEntry: false });
  return found?.isFile() === true ? found.size : -1;
}

/** The files of one instance's log. */
export interface InstanceLogFiles {
  /** `SANDBOX/PROCESS.N` */
  readonly name: string;
  readonly bytes: number;
  readonly modifiedMs: number;
  readonly paths: readonly string[];
}

/** A short log uses an inode and a block as well. */
const minBytes = 64 * 1024;
/** Of one program. */
const preferredLogs = 20;

/**
 * The logs to remove. Those of running instances limit themselves. The others may together use as much as the log of one
 * instance in each sandbox; the newest are kept. A job that runs every minute must not displace the log of a nightly one,
 * so the older logs of a program with very many go first.
 */
export function surplusLogs(
  logs: readonly InstanceLogFiles[],
  isWanted: (name: string) => boolean,
  { bytes, files }: LogLimit,
): readonly InstanceLogFiles[] {
  if (bytes === null) return [];
  const used = new Map<string, number>();
  const ended = logs.filter(({ name }) => !isWanted(name)).sort((a, b) => b.modifiedMs - a.modifiedMs);
  const programs = groupBy(ended, ({ name }) => name.replace(/(?:-r?\d+)*\.\d+$/, ''));
  const older = new Set([...programs.values()].flatMap((all) => all.slice(preferredLogs)));
  return ended
    .toSorted((a, b) => Number(older.has(a)) - Number(older.has(b)))
    .filter((log) => {
      const sandbox = log.name.slice(0, log.name.indexOf('/'));
      const sum = (used.get(sandbox) ?? 0) + Math.max(log.bytes, minBytes);
      used.set(sandbox, sum);
      return sum > bytes * (files + 1);
    });
}

const filePattern = /^(?<instance>[\w-]+\.\d+)\.log(?:\.\d+)?$/;

/** The logs of instances below `stdio-log-dir`; default: of all sandboxes. */
export function instanceLogs(stdioLogDir: string, sandboxes?: readonly string[]): readonly InstanceLogFiles[] {
  return (
    sandboxes ??
    entriesOf(stdioLogDir)
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => name)
  ).flatMap((sandbox) => {
    const logs = new Map<string, InstanceLogFiles>();
    for (const { name: file } of entriesOf(join(stdioLogDir, sandbox))) {
      const instance = filePattern.exec(file)?.groups?.instance;
      const path = join(stdioLogDir, sandbox, file);
      const found = instance === undefined ? undefined : lstatSync(path, { throwIfNoEntry: false });
      if (instance === undefined || found?.isFile() !== true) continue;
      const name = `${sandbox}/${instance}`;
      const before = logs.get(name) ?? { name, bytes: 0, modifiedMs: 0, paths: [] };
      logs.set(name, {
        name,
        bytes: before.bytes + found.size,
        modifiedMs: Math.max(before.modifiedMs, found.mtimeMs),
        paths: [...before.paths, path],
      });
    }
    return [...logs.values()];
  });
}

/** Removes the surplus logs of instances that no longer exist. */
export function removeOldLogs(stdioLogDir: string, isWanted: (name: string) => boolean, limit: LogLimit): void {
  for (const { paths } of surplusLogs(instanceLogs(stdioLogDir), isWanted, limit)) {
    // Other programs may have folders there too, if the operator has chosen a folder such as /var/log.
    for (const path of paths) if (beginsWithTime(path)) rmSync(path, { force: true });
  }
}

/** On a nearly full disk, removes rotated logs of instances, always the oldest file of the largest log. */
export function yieldLogs(stdioLogDir: string, disk: Space): void {
  if (allowedBytes('logs', 0, disk) === Number.POSITIVE_INFINITY) return;
  const numberOf = (path: string): number => Number(/\.log\.(\d+)$/.exec(path)?.[1] ?? 0);
  const logs = instanceLogs(stdioLogDir).map(({ bytes, paths }) => ({
    bytes,
    rotated: paths.filter((path) => numberOf(path) > 0).sort((a, b) => numberOf(a) - numberOf(b)),
  }));
  const usedBytes = (): number => logs.reduce((sum, { bytes }) => sum + bytes, 0);
  const allowed = allowedBytes('logs', usedBytes(), disk);
  while (usedBytes() > allowed) {
    const [log] = logs.filter(({ rotated }) => rotated.length > 0).sort((a, b) => b.bytes - a.bytes);
    const path = log?.rotated.pop();
    if (log === undefined || path === undefined) return;
    const bytes = logSize(path);
    if (bytes < 0 || !beginsWithTime(path)) continue;
    rmSync(path, { force: true });
    log.bytes -= bytes;
  }
}

function beginsWithTime(path: string): boolean {
  const start = Buffer.alloc(25);
  const fd = openSync(path, 'r');
  try {
    readSync(fd, start, 0, start.length, 0);
  } finally {
    closeSync(fd);
  }
  return /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z $/.test(start.toString('latin1'));
}
