// Copies files of the project into an image at the paths that `mounts` names.
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { toBytes } from '../../../base/byte-text.ts';
import { errorText } from '../../../base/error-text.ts';
import type { Declared } from '../manifest/manifest.ts';
import type { BuildContext } from '../sources/source.ts';
import { readFolder } from './read-folder.ts';
import type { Items, Tree } from './tree.ts';

export function addMounts({ project, cache, buildOutput }: BuildContext, { keys, pathOf }: Declared, tree: Tree): void {
  const read = (source: string): Items => {
    const built = buildOutput && join(buildOutput.folder, source);
    const real = realpathSync(built && existsSync(built) ? built : join(project.folder, source));
    const memory = { cache, key: `mount ${real}` };
    const top = toBytes(`/${basename(real)}`);
    const wants = (path: string): boolean => (path === top || path.startsWith(`${top}/`)) && !path.endsWith('/.git');
    const items = readFolder(dirname(real), { keepsTimes: false, wants, memory });
    if (items.length === 0) throw new Error('it is neither a file nor a folder');
    return items.map(([path, item]) => [path.slice(top.length), item]);
  };
  // A mount inside another one must come after it.
  for (const [point, source] of [...(keys.mounts ?? [])].sort(([a], [b]) => a.length - b.length)) {
    try {
      tree.replace(point, read(source));
    } catch (error) {
      const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
      throw project.manifest.errorAt(
        pathOf(`mounts.${point}`),
        `${source}: ${isMissing ? 'not in the project' : errorText(error)}`,
      );
    }
  }
}
