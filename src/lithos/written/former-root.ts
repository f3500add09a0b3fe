// Shows the root of a container that has ended. Its upper folder alone lacks the files of the image, and has only the
// attributes of those that the program has renamed or given another owner.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { lstatSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { placesOfRoot } from '../../config/layers.ts';
import { findImage } from '../config/image.ts';
import type { FormerRoot } from '../instance/desired.ts';
import { systemPath } from '../volumes/pool.ts';
import { withSubfolder } from '../volumes/work.ts';
import { upperOf } from './places.ts';

/** The mount exists only in the namespace of this shell, and ends with its input. */
const script = 'mount -t overlay -o "ro,nodev,nosuid,noexec,metacopy=on,lowerdir=$1" overlay "$2" && echo && read _';

/** Whether the program has changed anything below the path. The container could have made any part of it a link. */
function hasChanges(folder: string, names: readonly string[]): boolean {
  const paths = names.map((_, index) => join(upperOf(folder), ...names.slice(0, index + 1)));
  return paths.every((path) => lstatSync(path, { throwIfNoEntry: false })?.isDirectory());
}

/** Calls `use` with a path to the folder, or with null if the container has written nothing there. */
export async function withFormerFolder<T>(
  former: FormerRoot | undefined,
  use: (source: string | null) => Promise<T>,
): Promise<T> {
  const names = former?.path.split('/').filter(Boolean) ?? [];
  if (former === undefined || !hasChanges(former.folder, names)) return use(null);
  const image = findImage(former.imageDir, former.image);
  if ('problem' in image) throw new Error(`the former files need their image: ${image.problem}`);
  const layers = [upperOf(former.folder), ...placesOfRoot(image.root)].map((path) => path.replace(/[\\:,]/g, '\\$&'));
  const words = ['--mount', 'sh', '-c', script, 'sh', layers.join(':'), former.folder];
  const shell = spawn('unshare', words, { env: { PATH: systemPath } });
  const [ended, said] = [once(shell, 'close'), text(shell.stderr)];
  shell.stdin.on('error', () => {});
  try {
    const isMounted = await Promise.race([once(shell.stdout, 'data').then(() => true), ended.then(() => false)]);
    if (!isMounted) throw new Error(`the former files cannot be mounted: ${(await said).trim()}`);
    const root = `/proc/${shell.pid}/root${former.folder}`;
    return await withSubfolder(root, names, (folder) => use(`/proc/self/fd/${folder.fd}/.`));
  } finally {
    shell.stdin.end();
    await ended.catch(() => {});
  }
}
