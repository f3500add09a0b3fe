// Tells the scheduler what each instance has written. It searches only after their folders have changed.
import { type FSWatcher, lstatSync, watch } from 'node:fs';
import { join } from 'node:path';
import { scaled } from '../../base/time-scale.ts';
import type { ContainerStatus } from '../../lithos/tree/status.ts';
import type { InstanceFacts } from '../model/host-facts.ts';
import { specOf } from '../model/state.ts';
import { dataFolders, isOfOneRun, isScratchFolder } from '../storage/model/written.ts';
import { listWritten } from '../storage/written-files.ts';
import type { LocalInstance } from './containers.ts';

type Table<T> = Readonly<Record<string, T>>;

/** The pause between a change and the search. It doubles for a program that keeps writing. */
const [firstPauseMs, longestPauseMs] = [500, scaled(60_000)];
/** Each takes a watch of inotify, which all programs of the user share. With more, the search repeats after each pause. */
const mostFolders = 200;
/** Per second. More changes of deleted files would keep the agent busy, so they count like others. */
const mostIgnored = 5_000;

function isDeleted(file: string): boolean {
  try {
    return lstatSync(file, { throwIfNoEntry: false }) === undefined;
  } catch {
    // The program has replaced its folder.
    return false;
  }
}

/** Follows the upper folder of one instance. */
class Search {
  content: InstanceFacts['written'];
  readonly #upper: string;
  readonly #mounts: readonly string[] | undefined;
  readonly #onChange: () => void;
  #folders: readonly string[] = ['/'];
  #watchers: FSWatcher[] = [];
  #timer: NodeJS.Timeout | undefined;
  #pauseMs = firstPauseMs;
  #searchedMs = 0;
  #isClosed = false;

  constructor(upper: string, mounts: readonly string[] | undefined, onChange: () => void) {
    [this.#upper, this.#mounts, this.#onChange] = [upper, mounts, onChange];
    this.#plan();
  }

  close(): void {
    this.#isClosed = true;
    this.#unwatch();
    clearTimeout(this.#timer);
  }

  #unwatch(): void {
    for (const watcher of this.#watchers.splice(0)) watcher.close();
  }

  /** Nothing is watched meanwhile, so a busy program causes no further events. */
  #plan(): void {
    this.#unwatch();
    if (this.#isClosed || this.#timer !== undefined) return;
    // A successor that starts before the search must get the new file.
    if (this.content === 'nothing') this.#report('files');
    const isBusy = performance.now() - this.#searchedMs < this.#pauseMs * 4;
    this.#pauseMs = isBusy ? Math.min(2 * this.#pauseMs, longestPauseMs) : firstPauseMs;
    this.#timer = setTimeout(() => void this.#search().catch(() => this.#plan()), this.#pauseMs).unref();
  }

  /** The watches begin first, so that no write falls between them and the search. */
  async #search(): Promise<void> {
    [this.#timer, this.#searchedMs] = [undefined, performance.now()];
    const [watched, isWatched] = [this.#folders, this.#watch()];
    const { files, folders, isBlank, isComplete } = await listWritten(this.#upper);
    // The first file counts anywhere. After that, only data does.
    this.#folders = folders.filter((path) => !(isBlank ? isOfOneRun : isScratchFolder)(path));
    if (!isWatched || !isComplete || this.#folders.some((path) => !watched.includes(path))) this.#plan();
    if (dataFolders(files, this.#mounts).length > 0) this.#report('data');
    else if (isComplete && folders.length > 0) this.#report(isBlank && this.#timer === undefined ? 'nothing' : 'files');
  }

  #report(content: InstanceFacts['written']): void {
    if (content === this.content) return;
    this.content = content;
    this.#onChange();
  }

  #watch(): boolean {
    if (this.#folders.length === 0 || this.#folders.length > mostFolders) return false;
    const plan = (): void => this.#plan();
    let [second, ignored] = [0, 0];
    // Each worker of Gunicorn touches a deleted file as its heartbeat. No successor could get such a file.
    const isIgnored = (file: string): boolean => {
      const now = Math.floor(performance.now() / 1000);
      [second, ignored] = [now, now === second ? ignored + 1 : 0];
      return ignored < mostIgnored && isDeleted(file);
    };
    try {
      for (const folder of this.#folders.map((path) => join(this.#upper, path))) {
        const watcher = watch(folder, { persistent: false }, (event, name) => {
          if (event !== 'change' || name === null || !isIgnored(join(folder, name))) plan();
        });
        this.#watchers.push(watcher.on('error', plan));
      }
      return true;
    } catch {
      // The program has deleted the folder, or the host allows no more watches.
      return false;
    }
  }
}

export class DataWatch {
  /** By the upper folder. */
  #searches = new Map<string, Search>();
  readonly #onChange: () => void;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Adds `written` wherever the state of an instance is out of date. */
  complete(
    facts: Table<InstanceFacts>,
    locals: readonly LocalInstance[],
    containers: readonly Pick<ContainerStatus, 'name' | 'written'>[],
  ): Table<InstanceFacts> {
    const uppers = new Map(containers.map(({ name, written }) => [name, written?.folder]));
    const searches = new Map<string, Search>();
    const changed = locals.flatMap(({ app, name, instance, container }) => {
      const [key, upper] = [`${app.name}/${name}`, uppers.get(container)];
      if (!instance.files || upper === undefined) return [];
      const mounts = specOf(app, instance.release)?.processes[instance.process]?.writableMounts;
      const search = this.#searches.get(upper) ?? new Search(upper, mounts, this.#onChange);
      searches.set(upper, search);
      const { content: written } = search;
      const isNews = written !== undefined && written !== instance.files.written;
      return isNews && facts[key] ? [[key, { ...facts[key], written }] as const] : [];
    });
    this.#keep(searches);
    return changed.length === 0 ? facts : { ...facts, ...Object.fromEntries(changed) };
  }

  stop(): void {
    this.#keep(new Map());
  }

  #keep(searches: Map<string, Search>): void {
    for (const [upper, search] of this.#searches) if (!searches.has(upper)) search.close();
    this.#searches = searches;
  }
}
