import { type FSWatcher, readdirSync, statfsSync, statSync, watch } from 'node:fs';
import { join } from 'node:path';

/** Writers change several files at once, so wait until nothing has changed for this long. */
const quietMs = 200;
/** The maximum delay under continuous writes. */
const noisyMs = 10_000;
/** inotify does not work on network file systems and may run out of watches. */
const pollMs = 5_000;
/** Where it works, it misses only rare changes, such as a new mount or a write through a hard link. */
const reviewMs = 300_000;
/** ext4, XFS, btrfs, ZFS, F2FS, tmpfs and overlayfs, as in statfs(2). */
const localTypes = new Set([0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0x01021994, 0x794c7630]);

export interface FolderWatchOptions {
  /** The listener compares contents to detect real changes. */
  readonly changed: () => void;
  /** Whether the listener wants another call although nothing has changed. */
  readonly isUnsettled: () => boolean;
}

/**
 * Calls `changed` after files in the folders change, and every 5 s if the kernel may not report that. Returns a function
 * that stops watching.
 */
export function watchFolders(folders: readonly string[], { changed, isUnsettled }: FolderWatchOptions): () => void {
  let watchers: FSWatcher[] = [];
  let quiet: NodeJS.Timeout | undefined;
  let firstNoise: number | undefined;
  /** A watch does not notice that its path leads to another folder. This concerns the roots and links. */
  let targets = new Map<string, string>();
  let isComplete = false;
  let watchedAtMs = 0;

  const look = (): void => {
    clearTimeout(quiet);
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
  const add = (path: string, isRootOrLink: boolean): void => {
    try {
      if (isRootOrLink) targets.set(path, targetOf(path));
      const watcher = watch(path, { persistent: false }, noise);
      watchers.push(watcher);
      watcher.on('error', () => {
        isComplete = false;
        watcher.close();
      });
      if (!localTypes.has(statfsSync(path).type)) isComplete = false;
      for (const entry of readdirSync(path, { withFileTypes: true })) {
        if (!entry.name.startsWith('.') && (entry.isDirectory() || entry.isSymbolicLink()))
          add(join(path, entry.name), entry.isSymbolicLink());
      }
    } catch (error) {
      // `targets` covers a path that is missing or is a file. Otherwise no watches may be left.
      if (!['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) isComplete = false;
    }
  };
  const rewatch = (): void => {
    const before = watchers;
    [watchers, targets, isComplete, watchedAtMs] = [[], new Map(), true, performance.now()];
    for (const folder of folders) add(folder, true);
    // A watch that is closed after its successor has begun stays in the kernel, which is much cheaper.
    for (const watcher of before) watcher.close();
  };
  rewatch();
  const poll = setInterval(() => {
    const hasMoved = [...targets].some(([path, target]) => targetOf(path) !== target);
    if (hasMoved || performance.now() - watchedAtMs > reviewMs) look();
    else if (!isComplete || isUnsettled()) changed();
  }, pollMs).unref();
  return () => {
    clearInterval(poll);
    clearTimeout(quiet);
    for (const watcher of watchers) watcher.close();
  };
}

function targetOf(path: string): string {
  try {
    const stats = statSync(path, { throwIfNoEntry: false });
    return stats === undefined ? '' : `${stats.dev} ${stats.ino} ${stats.birthtimeMs}`;
  } catch {
    // The reader of the folder reports this.
    return '';
  }
}
