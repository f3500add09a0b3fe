import { randomUUID } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { cacheFolder } from '../../base/cache-folder.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { hasAddon } from '../../native/load.ts';
import { digestOf } from '../../native/sync.ts';
import { lockFile } from '../../vagga/store/lock.ts';
import { lockFolder } from './portable-lock.ts';

const keepMs = 14 * 86_400_000;
const valueFile = 'value.json';

/** Returns the function that releases the lock. */
async function lock(folder: string, tell: (text: string) => void): Promise<() => void> {
  if (!hasAddon('container')) return lockFolder(join(folder, 'holders'), tell);
  const outcome = await lockFile(join(folder, 'lock'), true, tell);
  if (outcome.kind === 'failed') throw new Error(outcome.problem);
  return () => outcome.kind === 'locked' && outcome.release();
}

/** Results of earlier builds. Each key has a folder with a JSON value, and the files that the value refers to. */
export class BuildCache {
  readonly #top: string;

  constructor(env: NodeJS.ProcessEnv) {
    this.#top = cacheFolder(env, 'deploy-1');
  }

  /** A folder that is replaced periodically, because it would never be unused and would grow without limit. */
  downloads(): string {
    return this.#folderOf(`downloads ${Math.floor(Date.now() / keepMs)}`);
  }

  #folderOf(key: string): string {
    const folder = join(this.#top, digestOf(Buffer.from(key)).slice(0, 32));
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    utimesSync(folder, new Date(), new Date());
    return folder;
  }

  read<T>(key: string): T | null {
    const file = join(this.#folderOf(key), valueFile);
    try {
      return JSON.parse(readFileSync(file, 'utf8')) as T;
    } catch {
      return null;
    }
  }

  write(key: string, value: unknown): void {
    const file = join(this.#folderOf(key), valueFile);
    replaceFile(file, JSON.stringify(value), { mode: 0o600, temporary: `${file}.${process.pid}`, durable: false });
  }

  /**
   * Computes a value once, also if several commands need it at the same time. `make` gets an empty folder. It runs again
   * for a value that is not intact.
   */
  async once<T>(
    key: string,
    tell: (text: string) => void,
    make: (folder: string) => Promise<T>,
    isIntact: (value: T) => boolean = () => true,
  ): Promise<T> {
    const release = await lock(this.#folderOf(key), tell);
    try {
      const known = this.read<T>(key);
      if (known !== null && isIntact(known)) return known;
      const files = join(this.#folderOf(key), 'files');
      for (const path of [join(this.#folderOf(key), valueFile), files]) rmSync(path, { recursive: true, force: true });
      mkdirSync(files);
      const value = await make(files);
      this.write(key, value);
      return value;
    } finally {
      release();
    }
  }

  removeUnused(): void {
    for (const name of readdirSync(this.#top)) {
      const folder = join(this.#top, name);
      if (Date.now() - (statSync(folder, { throwIfNoEntry: false })?.mtimeMs ?? 0) < keepMs) continue;
      // Another command may need the key while its files are being deleted. It then gets a new folder.
      const trash = join(this.#top, `unused-${randomUUID()}`);
      try {
        renameSync(folder, trash);
      } catch {
        // Another command has removed it, or has one of its files open on Windows.
        continue;
      }
      rmSync(trash, { recursive: true, force: true });
    }
  }
}
