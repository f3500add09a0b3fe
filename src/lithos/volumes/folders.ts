// The folders in `volumes-dir` of sandboxes.

import { randomUUID } from 'node:crypto';
import { type Dirent, existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, renameSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { entriesOf } from '../../base/folder-entries.ts';
import type { LoadedConfig } from '../../config/load.ts';
import { formatProblem } from '../../config/problem.ts';
import { mountsBelow } from '../clean/unused.ts';
import { sandboxNamePattern } from '../config/common.ts';
import { releaseIdRange } from '../config/id-range.ts';
import type { LoadedConfigs } from '../config/load-desired.ts';
import type { MasterConfig } from '../config/master-config.ts';
import { exampleName } from '../config/pattern.ts';
import { loadSandbox, type SandboxConfig } from '../config/sandbox.ts';
import { BadRequest } from '../tree/bad-request.ts';
import type { VolumeCopies } from '../tree/status.ts';
import { claimVolume, type VolumeClaim } from './identity.ts';
import { isLogMount, plainFolderOf, removedName, snapshotsName, unbindPlain, unmountedProblem } from './pool.ts';
import { inspectVolume, volumeOfRecord } from './record.ts';

/** The container that has a folder, or null. */
type HolderOf = (path: string) => string | null;

const removedPrefix = '.removed-volumes.';

export function isVolumeFolder(entry: Dirent): boolean {
  return entry.isDirectory() && entry.name !== 'lost+found' && !/^\..+\.new$/.test(entry.name);
}

export function folderNames(dir: string): readonly string[] {
  return entriesOf(dir).flatMap((entry) => (isVolumeFolder(entry) ? [entry.name] : []));
}

/** `volumes-dir` by sandbox. It includes the sandboxes of patterns that have left volumes here, but no processes. */
export function volumesDirs({ patterns, sandboxes }: LoadedConfigs): ReadonlyMap<string, string> {
  const dirs = new Map<string, string>();
  for (const [pattern, { volumesDir }] of patterns) {
    const parts = volumesDir?.split('/') ?? [];
    const at = parts.lastIndexOf(exampleName);
    for (const { name } of at < 0 ? [] : entriesOf(parts.slice(0, at).join('/'))) {
      if (sandboxNamePattern.test(pattern + name)) dirs.set(pattern + name, parts.with(at, name).join('/'));
    }
  }
  for (const { name, config } of sandboxes) if (config?.volumesDir) dirs.set(name, config.volumesDir);
  return dirs;
}

export function volumeCopies(dirs: ReadonlyMap<string, string>, holderOf: HolderOf): VolumeCopies {
  return Object.fromEntries(
    [...dirs].flatMap(([sandbox, dir]) => {
      // Most apps have no folder, and the exception would cost ten times as much as this test.
      if (!existsSync(dir)) return [];
      const names = entriesOf(dir).flatMap((each) =>
        isVolumeFolder(each) ? each.name : (volumeOfRecord(each.name) ?? []),
      );
      const copies = [...new Set(names)].sort().flatMap((name) => {
        const copy = inspectVolume(join(dir, name));
        const use = holderOf(join(dir, name)) === null ? {} : ({ busy: true } as const);
        return copy === null ? [] : [[name, { ...copy, ...use }] as const];
      });
      return copies.length === 0 ? [] : [[sandbox, Object.fromEntries(copies)] as const];
    }),
  );
}

/** Includes a mount on the folder itself. */
export function mountsBelowFolder(folder: string): readonly string[] {
  return mountsBelow(readFileSync('/proc/self/mountinfo', 'utf8'), realpathSync(folder));
}

function sandboxNamed({ sandboxesDir }: MasterConfig, sandbox: string): LoadedConfig<SandboxConfig> {
  if (!sandboxNamePattern.test(sandbox)) throw new BadRequest(`${sandbox} is not the name of a sandbox`);
  const loaded = loadSandbox(join(sandboxesDir, `${sandbox}.yaml`));
  if (loaded.kind === 'refused') throw new BadRequest(loaded.problems.map(formatProblem).join('; '));
  return loaded;
}

/** `name` is `SANDBOX/VOLUME`. */
export function claimNamedVolume(
  master: MasterConfig,
  name: string,
  claim: VolumeClaim,
  { holderOf, nowMs }: { readonly holderOf: HolderOf; readonly nowMs: number },
): string | null {
  const [, sandbox = '', volume] = /^([^/]*)\/(\w[\w.-]*)$/.exec(name) ?? [];
  if (volume === undefined) throw new BadRequest(`expected SANDBOX/VOLUME, not ${name}`);
  const { file, value } = sandboxNamed(master, sandbox);
  if (value.volumesDir === null) throw new BadRequest(`${file} has no volumes-dir`);
  const path = join(value.volumesDir, volume);
  return claimVolume(path, claim, { holder: holderOf(path), maySetAside: value.allowRemoveVolumes, nowMs });
}

/**
 * Throws if the volumes must stay. Otherwise their names are free on return, and the promise tells when the files are
 * gone. The caller has checked that the sandbox has no processes.
 */
export function removeVolumes(master: MasterConfig, sandbox: string): Promise<unknown> {
  const loaded = sandboxNamed(master, sandbox);
  const { volumesDir, allowRemoveVolumes, writablePaths } = loaded.value;
  if (volumesDir === null || !allowRemoveVolumes) {
    throw new BadRequest(`${loaded.file} does not allow it (volumes-dir, allow-remove-volumes: true)`);
  }
  const parent = dirname(volumesDir);
  const unmounted = unmountedProblem(parent);
  if (unmounted !== null) throw new BadRequest(unmounted, 409);
  const plain = folderNames(join(plainFolderOf(parent), basename(volumesDir)));
  if (existsSync(volumesDir)) {
    const mount = mountsBelowFolder(volumesDir).find(
      (each) => !plain.some((name) => each === join(realpathSync(volumesDir), name)) && !isLogMount(parent, each),
    );
    if (mount !== undefined) throw new BadRequest(`${mount} is a mount point; unmount it first`);
    if (readdirSync(volumesDir).some((name) => /^\..+\.locked$/.test(name)))
      throw new BadRequest(`the keeper is working on a volume in ${volumesDir}`, 409);
  }
  if (handToKeeper(volumesDir, plain)) return Promise.resolve();
  if (existsSync(volumesDir)) renameSync(volumesDir, join(parent, `${removedPrefix}${randomUUID()}`));
  if ([...writablePaths.values()].every((path) => path === volumesDir)) releaseIdRange(loaded.value, sandbox);
  // Includes what an interrupted removal has left.
  const removed = existsSync(parent) ? readdirSync(parent).filter((name) => name.startsWith(removedPrefix)) : [];
  return Promise.all(removed.map((name) => rm(join(parent, name), { recursive: true, force: true })));
}

/**
 * On a host with a keeper, that keeps the volumes and their snapshots for a week. The ids of the sandbox stay reserved
 * for these files. Returns false if there is no keeper, or nothing to keep.
 */
function handToKeeper(volumesDir: string, plain: readonly string[]): boolean {
  const [root, app] = [dirname(volumesDir), basename(volumesDir)];
  const snapshots = join(root, snapshotsName);
  if (!existsSync(snapshots) || !(existsSync(volumesDir) || existsSync(join(snapshots, app)))) return false;
  const name = `${app}.${Date.now()}`;
  const move = (from: string, store: string): void => {
    mkdirSync(join(store, removedName), { recursive: true, mode: 0o700 });
    renameSync(from, join(store, removedName, name));
  };
  for (const each of plain) unbindPlain(join(volumesDir, each));
  if (plain.length > 0) move(join(plainFolderOf(root), app), plainFolderOf(root));
  mkdirSync(volumesDir, { recursive: true });
  move(volumesDir, snapshots);
  return true;
}
