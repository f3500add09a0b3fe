import { chmodSync, lstatSync, mkdirSync, readdirSync, realpathSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';

/** A few hundred bytes to a few hundred KiB each. */
const maxPlans = 512;

/** Must match native/vagga/plan_file.cc. It is outside the project, because containers can write to the project. */
export function plansFolder({ XDG_CACHE_HOME: cache, HOME: home }: NodeJS.ProcessEnv): string | null {
  if (cache?.startsWith('/')) return `${cache}/stellwerk/vagga-plans`;
  return home?.startsWith('/') ? `${home}/.cache/stellwerk/vagga-plans` : null;
}

/** Returns the plans folder if it exists and only this user can have written to it, otherwise null. */
export function trustedFolder(env: NodeJS.ProcessEnv, project: string): string | null {
  const folder = plansFolder(env);
  const stats = folder === null ? undefined : lstatSync(folder, { throwIfNoEntry: false });
  if (folder === null || stats?.isDirectory() !== true) return null;
  const own = stats.uid === process.geteuid?.() && (stats.mode & 0o077) === 0;
  return own && !`${realpathSync.native(folder)}/`.startsWith(`${project}/`) ? folder : null;
}

/** Stores a file atomically. Returns a problem if the project's containers could write to the folder. */
export function keep(folder: string, project: string, name: string, bytes: Buffer): string | null {
  // If root runs with a user's HOME, it must not create folders that the user cannot write to.
  if (ownerOfNearest(folder) !== process.geteuid?.()) return `${folder} is in the home of another user`;
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  if (`${realpathSync.native(folder)}/`.startsWith(`${project}/`)) return 'containers of the project could write plans';
  const { mode } = lstatSync(folder);
  if ((mode & 0o077) !== 0) chmodSync(folder, 0o700);
  const temporary = join(folder, `.${name}.${process.pid}`);
  replaceFile(join(folder, name), bytes, { mode: 0o600, temporary, durable: false });
  removeOldest(folder);
  return null;
}

/** The owner of the folder, or of its nearest existing ancestor. */
function ownerOfNearest(folder: string): number {
  return statSync(folder, { throwIfNoEntry: false })?.uid ?? ownerOfNearest(dirname(folder));
}

function removeOldest(folder: string): void {
  const names = readdirSync(folder);
  if (names.length <= maxPlans) return;
  const byAge = names
    .map((name) => ({ name, time: statSync(join(folder, name), { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .sort((a, b) => a.time - b.time);
  for (const { name } of byAge.slice(0, names.length - (maxPlans * 3) / 4)) rmSync(join(folder, name), { force: true });
}
