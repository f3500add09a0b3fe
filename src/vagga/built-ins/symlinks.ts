import { lstatSync, mkdirSync, readdirSync, readlinkSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { replaceLink } from '../../base/replace-file.ts';
import { packageRoot } from '../../native/load.ts';
import { exitCodes } from '../base/exit-codes.ts';
import { VaggaRefusal } from '../base/refusal.ts';
import type { Project } from '../config/project.ts';
import type { BuiltInContext } from './built-in.ts';

// Links by which commands can be called as separate programs (key symlink-name).

/** The command that a link with this name starts, or null. */
export function commandOfSymlink({ commands }: Project, name: string): string | null {
  return [...commands].find(([, { value }]) => value.symlinkName === name)?.[0] ?? null;
}

function symlinkNames({ commands }: Project): ReadonlySet<string> {
  return new Set(
    [...commands.values()].flatMap(({ value }) => (value.symlinkName === null ? [] : [value.symlinkName])),
  );
}

/** Links each name to this program and returns the exit code. */
export function updateSymlinks(
  { project, place, print }: BuiltInContext,
  { localOnly = false, userOnly = false }: { localOnly?: boolean; userOnly?: boolean },
  home: string | undefined = process.env.HOME,
  program: string = join(packageRoot(), 'bin/stellwerk'),
): number {
  if (localOnly && userOnly)
    throw new VaggaRefusal('arguments', '--local-only and --user-only; expected one of the two');
  if (!localOnly && home === undefined) {
    throw new VaggaRefusal('config', 'HOME is not set: there is no ~/.vagga/cmd (use --local-only)');
  }
  const names = symlinkNames(project);
  const local = join(project.root, '.vagga', '.cmd');
  const folders = [
    ...(userOnly ? [] : [{ folder: local, isOwn: true }]),
    ...(localOnly || home === undefined ? [] : [{ folder: join(home, '.vagga', 'cmd'), isOwn: false }]),
  ];
  let code: number = exitCodes.ok;
  for (const { folder, isOwn } of folders) {
    mkdirSync(folder, { recursive: true });
    for (const name of names) {
      if (link(join(folder, name), program)) continue;
      place.tell(`WARNING: ${join(folder, name)} is not a symbolic link: left as it is`);
      code = exitCodes.failed;
    }
    // The folder in the user's home also contains links of other projects.
    if (isOwn) removeOthers(folder, names);
    print(`${names.size} ${names.size === 1 ? 'link' : 'links'} in ${folder}\n`);
  }
  return code;
}

/** Returns false if another file has this name. */
function link(path: string, program: string): boolean {
  const there = lstatSync(path, { throwIfNoEntry: false });
  if (there !== undefined && !there.isSymbolicLink()) return false;
  if (there !== undefined && readlinkSync(path) === program) return true;
  replaceLink(path, program, `${path}.tmp.${process.pid}`);
  return true;
}

function removeOthers(folder: string, names: ReadonlySet<string>): void {
  for (const name of readdirSync(folder)) {
    const path = join(folder, name);
    if (!names.has(name) && lstatSync(path).isSymbolicLink()) rmSync(path);
  }
}
