// Searches each folder that this router serves for private files, once, and has nginx withhold them.
import { errorText } from '../../base/error-text.ts';
import { privateFiles } from '../project/private-files.ts';
import { servedFiles } from './served-files.ts';
import type { LinkedFolder } from './static-files.ts';
import { writeWithheld } from './withheld.ts';

export interface Exposure extends Pick<LinkedFolder, 'app' | 'image' | 'path'> {
  /** Paths within the folder. */
  readonly files: readonly string[];
}

export interface ExposureWatch {
  follow(folders: readonly LinkedFolder[]): void;
  current(): readonly Exposure[];
}

/** After its start, an agent has all sites to search, and its control loop must run in between. */
const pauseMs = 20;

export function exposureWatch(marks: string, log: (line: string) => void): ExposureWatch {
  let folders: readonly LinkedFolder[] = [];
  /** By folder, whose path contains the id of the image. */
  const found = new Map<string, readonly string[]>();
  let timer: NodeJS.Timeout | undefined;

  function withhold(): void {
    try {
      writeWithheld(marks, folders, found);
    } catch (error) {
      log(`router: cannot withhold private files: ${errorText(error)}`);
    }
  }

  function searchNext(): void {
    withhold();
    clearTimeout(timer);
    const next = folders.find(({ folder }) => !found.has(folder));
    if (next === undefined) return;
    timer = setTimeout(() => {
      try {
        found.set(next.folder, privateFiles(servedFiles(next.folder)));
      } catch (error) {
        found.set(next.folder, []);
        log(`router: cannot search the static files of ${next.app}: ${errorText(error)}`);
      }
      searchNext();
    }, pauseMs).unref();
  }

  return {
    follow(linked) {
      folders = linked;
      const used = new Set(linked.map(({ folder }) => folder));
      for (const folder of found.keys()) if (!used.has(folder)) found.delete(folder);
      searchNext();
    },
    current: () =>
      folders.flatMap(({ folder, app, image, path, isConfirmed }) => {
        const files = found.get(folder) ?? [];
        return files.length === 0 || isConfirmed ? [] : { app, image, path, files };
      }),
  };
}
