import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, rmSync, symlinkSync } from 'node:fs';
import { join, relative } from 'node:path';
import { besideService, findHierarchies } from '../../../src/lithos/instance/cgroups.ts';

/** The folder of a host's slice in each hierarchy. */
function foldersOf(slice: string): readonly string[] {
  const hierarchies = findHierarchies(
    readFileSync('/proc/self/mountinfo', 'utf8'),
    readFileSync('/proc/self/cgroup', 'utf8'),
  );
  return hierarchies.map((each) => join(besideService(each).own, slice));
}

/**
 * Prepares a folder that is like /sys, but has only the cgroups of one slice. Returns the command that completes it in
 * the host's mount namespace. An agent would otherwise report the containers of all hosts, which costs most of its CPU
 * time.
 */
export function prepareSysRoot(root: string, slice: string): readonly string[] {
  rmSync(root, { recursive: true, force: true });
  mkdirSync(join(root, 'fs'), { recursive: true });
  for (const name of readdirSync('/sys')) if (name !== 'fs') symlinkSync(join('/sys', name), join(root, name));
  const pairs = foldersOf(slice).flatMap((folder) => [folder, join(root, relative('/sys', folder))]);
  for (const folder of pairs) mkdirSync(folder, { recursive: true });
  return ['sh', '-ec', 'while [ $# -gt 0 ]; do mount -n --bind "$1" "$2"; shift 2; done', 'sh', ...pairs];
}

/** Throws while a process is in it. */
export function removeSlice(slice: string): void {
  for (const folder of foldersOf(slice)) removeCgroup(folder);
}

function removeCgroup(folder: string): void {
  if (!existsSync(folder)) return;
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(join(folder, entry.name));
  rmdirSync(folder);
}
