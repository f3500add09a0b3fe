// Mounts roots in the worker.
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { containerAddon, isFailure } from '../../../native/container.ts';
import type { Lowers } from './tasks.ts';

/** The kernel refused the mount, so no build can work with this cache. */
const advice =
  'Builds need Linux 5.11, and a cache on a file system such as ext4, XFS or btrfs. ' +
  'Set XDG_CACHE_HOME to such a folder, or use --builder docker';

export class Overlays {
  readonly #session: string;
  #count = 0;

  constructor(session: string) {
    this.#session = session;
  }

  /** An empty folder while `use` runs. */
  async scratch<T>(use: (folder: string) => T | Promise<T>): Promise<T> {
    const folder = join(this.#session, `scratch-${this.#count++}`);
    mkdirSync(folder);
    try {
      return await use(folder);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }

  /** Changes to the root go to `fs` in `folder`, which this creates. */
  writing<T>(lowers: Lowers, folder: string, use: (root: string) => T | Promise<T>): Promise<T> {
    return this.scratch(async (scratch) => {
      const addon = containerAddon();
      const upper = join(folder, 'fs');
      const [work, root, empty] = [join(scratch, 'work'), join(scratch, 'root'), join(scratch, 'empty')];
      for (const each of [upper, work, root, empty]) mkdirSync(each, { recursive: true });
      // Each step would otherwise wait for the writes of all programs. `Layers` flushes once, after the build.
      const mounted = addon.mountOverlay(lowers.length > 0 ? lowers : [empty], upper, work, root, true);
      if (isFailure(mounted)) throw new Error(`${mounted.message}. ${advice}`);
      try {
        return await use(root);
      } finally {
        addon.unmount(root);
      }
    });
  }

  /** Changes to the root are discarded. */
  reading<T>(lowers: Lowers, use: (root: string) => T | Promise<T>): Promise<T> {
    return this.scratch((folder) => this.writing(lowers, folder, use));
  }
}
