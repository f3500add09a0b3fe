import { type FSWatcher, readdirSync, watch } from 'node:fs';
import { join } from 'node:path';

/** Writers change several files at once, so wait until nothing has changed for this long. */
const quietMs = 200;
/** The maximum delay under continuous writes. */
const noisyMs = 10_000;
/** inotify does not work on network file systems and may run out of watches. */
const pollMs = 5_000;

/**
 * Calls `changed` after files in the folders change, and at least every 5 s. The listener compares contents to detect
 * real changes. Returns a function that stops watching.
 */
export function watchFolders(folders: readonly string[], changed: () => void): () => void {
  let watchers: FSWatcher[] = [];
  let quiet: NodeJS.Timeout | undefined;
  let firstNoise: number | undefined;

  const look = (): void => {
    quiet = undefined;
    firstNoise = undefined;
    rewatch();
    changed();
  };
  const noise = (): void => {
    const now = performance.now();
    firstNoise ??= now;
    clearTimeout(quiet);
    quiet = setTimeout(look, Math.max(0, Math.min(quietMs, firstNoise + noisyMs - now)));
    quiet.unref();
  };
  const rewatch = (): void => {
    for (const watcher of watchers) watcher.close();
    watchers = [];
    const add = (folder: string): void => {
      try {
        const watcher = watch(folder, { persistent: false }, noise);
        watcher.on('error', () => watcher.close());
        watchers.push(watcher);
        for (const entry of readdirSync(folder, { withFileTypes: true })) {
          if (!entry.name.startsWith('.') && (entry.isDirectory() || entry.isSymbolicLink()))
            add(join(folder, entry.name));
        }
      } catch {
        // The path is missing or is a file, or no watches are left. Polling covers these cases.
      }
    };
    for (const folder of folders) add(folder);
  };
  rewatch();
  const poll = setInterval(() => changed(), pollMs);
  poll.unref();
  return () => {
    clearInterval(poll);
    clearTimeout(quiet);
    for (const watcher of watchers) watcher.close();
  };
}
