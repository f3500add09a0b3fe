// Deletes the sources and caches that a later build must not find: those of a removed app, whose name somebody else may
// take, and all after a theft, because the thief may have prepared them.

import { errorText } from '../../../base/error-text.ts';
import { parseJson } from '../../../base/json.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { parse } from '../../../base/schema.ts';
import { readStoredFile } from '../../../formats/stored-file.ts';
import { type Caches, cachesSchema, staleCache } from '../stored.ts';

export interface CacheFacts {
  /** Null: this host has no schedule. */
  readonly apps: readonly string[] | null;
  /** Changes with each stolen key. */
  readonly thefts: number;
}

export interface CacheStep {
  readonly caches: Caches;
  /** They stay in `caches` until they are deleted. */
  readonly stale: readonly { readonly app: string; readonly isRemoved: boolean }[];
}

export function cacheStep(known: Caches, { apps, thefts }: CacheFacts): CacheStep {
  const entries = Object.entries(known);
  const isDeployed = (app: string): boolean => apps?.includes(app) === true;
  return {
    caches: Object.fromEntries(
      entries.map(([app, each]) => [app, { ...each, wasDeployed: each.wasDeployed || isDeployed(app) }]),
    ),
    stale: entries.flatMap(([app, each]) => {
      const isRemoved = apps !== null && each.wasDeployed && !isDeployed(app);
      return isRemoved || each.thefts < thefts ? { app, isRemoved } : [];
    }),
  };
}

export interface CacheOptions {
  readonly file: string;
  facts(): CacheFacts;
  /** `isAwaited`: the task that runs for the app has not begun, and waits for this. */
  forget(app: string, isRemoved: boolean, isAwaited: boolean): Promise<void>;
  warn(line: string): void;
}

export interface CacheKeeper {
  /** Call it after each change of the facts. */
  follow(): void;
  /** Call it before a task. It rejects if a stale cache is left. */
  use(app: string): Promise<void>;
}

export function cacheKeeper({ file, facts, forget, warn }: CacheOptions): CacheKeeper {
  let caches = readStoredFile(file, (bytes) => parse(cachesSchema, parseJson(bytes.toString())), warn) ?? {};
  const deletions = new Map<string, Promise<void>>();
  const failed = new Set<string>();

  function store(next: Caches): void {
    if (JSON.stringify(next) === JSON.stringify(caches)) return;
    caches = next;
    try {
      replaceFile(file, JSON.stringify(next), { durable: true });
    } catch (error) {
      warn(`${file} cannot be written: ${errorText(error)}`);
    }
  }

  function follow(awaited?: string): void {
    if (Object.keys(caches).length === 0) return;
    const present = facts();
    const step = cacheStep(caches, present);
    store(step.caches);
    for (const { app, isRemoved } of step.stale.filter((each) => !deletions.has(each.app) && !failed.has(each.app))) {
      const deletion = forget(app, isRemoved, app === awaited)
        .then(() => {
          // After a theft, the logs stay, and must still go with their app.
          const { [app]: former, ...others } = caches;
          store(
            isRemoved || former === undefined ? others : { ...others, [app]: { ...former, thefts: present.thefts } },
          );
        })
        .finally(() => deletions.delete(app));
      deletions.set(app, deletion);
      deletion.catch((error: unknown) => {
        // The next task of that app tries again.
        failed.add(app);
        store({ ...caches, [app]: staleCache });
        warn(`the build cache of ${app} is not deleted: ${errorText(error)}`);
      });
    }
  }

  return {
    follow: () => follow(),
    async use(app) {
      failed.delete(app);
      follow(app);
      await deletions.get(app);
      if (caches[app] === undefined) store({ ...caches, [app]: { wasDeployed: false, thefts: facts().thefts } });
      follow(app);
    },
  };
}
