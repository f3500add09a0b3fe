// Keeps the recent builds of this host. Each has ID.json with its summary, and ID.log with one event in each line.

import { appendFileSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorText } from '../../../base/error-text.ts';
import { entriesOf } from '../../../base/folder-entries.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { keptFilesIn } from '../../../formats/stored-file.ts';
import type { BuildSummary } from '../api.ts';
import { buildFile } from '../stored.ts';

export interface BuildStore {
  /** The newest comes first. */
  list(): readonly BuildSummary[];
  save(build: BuildSummary): void;
  append(id: string, lines: readonly string[]): void;
  lines(id: string): Promise<readonly string[]>;
  remove(isUnwanted: (build: BuildSummary) => boolean): void;
}

export const keptBuilds = { perApp: 20, total: 200, bytes: 64 * 1024 * 1024 } as const;

/** `builds` has the newest first. */
export function expired(builds: readonly BuildSummary[], bytesOf: (id: string) => number): readonly BuildSummary[] {
  const counts = new Map<string, number>();
  let [total, bytes] = [0, 0];
  return builds.filter(({ id, app, exit }) => {
    counts.set(app, (counts.get(app) ?? 0) + 1);
    if (exit === null) return false;
    if ((counts.get(app) ?? 0) > keptBuilds.perApp) return true;
    [total, bytes] = [total + 1, bytes + bytesOf(id)];
    return total > keptBuilds.total || bytes > keptBuilds.bytes;
  });
}

/** A disk that is full fails no build. Its log is then incomplete. */
export function openBuildStore(folder: string, warn: (line: string) => void): BuildStore {
  const builds = new Map(storedIn(folder, warn).map((build) => [build.id, build]));
  const logOf = (id: string): string => join(folder, `${id}.log`);
  const list = (): readonly BuildSummary[] => [...builds.values()].sort((a, b) => b.queuedMs - a.queuedMs);
  let failure: string | null = null;
  const write = (act: () => void): void => {
    try {
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      act();
      failure = null;
    } catch (error) {
      if (failure === null) warn(`the log of a build is not kept: ${errorText(error)}`);
      failure = errorText(error);
    }
  };
  const drop = ({ id }: BuildSummary): void => {
    builds.delete(id);
    write(() => {
      for (const file of [logOf(id), join(folder, `${id}.json`)]) rmSync(file, { force: true });
    });
  };
  return {
    list,
    save(build) {
      builds.set(build.id, build);
      write(() =>
        replaceFile(join(folder, `${build.id}.json`), buildFile.text(build), { durable: build.exit !== null }),
      );
      if (build.exit !== null)
        expired(list(), (id) => statSync(logOf(id), { throwIfNoEntry: false })?.size ?? 0).map(drop);
    },
    append: (id, lines) => write(() => appendFileSync(logOf(id), lines.map((line) => `${line}\n`).join(''))),
    // A crash may have left half a line.
    lines: async (id) => (await readFile(logOf(id), 'utf8').catch(() => '')).split('\n').slice(0, -1),
    remove: (isUnwanted) => void list().filter(isUnwanted).map(drop),
  };
}

/** A record is only history, so not even a newer format keeps the agent from starting. */
function storedIn(folder: string, warn: (line: string) => void): readonly BuildSummary[] {
  const kept = new Set(keptFilesIn(folder).map(({ path }) => path));
  return entriesOf(folder)
    .map(({ name }) => join(folder, name))
    .filter((file) => file.endsWith('.json') && !kept.has(file))
    .flatMap((file) => {
      try {
        return buildFile.read(file, warn) ?? [];
      } catch (error) {
        warn(`a build is skipped: ${errorText(error)}`);
        return [];
      }
    });
}
