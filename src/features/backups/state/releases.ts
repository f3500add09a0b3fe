// A backup has the files of the releases, but not the keep list that protects them. The agent writes that list only when
// the cluster has a leader. Until then, sync would delete each release that is not recent.
import { closeSync, constants, existsSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readHostSettings } from '../../../apps/setup/host-files.ts';
import { groupBy } from '../../../base/group-by.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import type { Manifest } from './manifest.ts';

const releaseFile = /^(?<configDir>.+)\/runtime\/releases\/(?<name>[^./][^/]*\/[^/]+)\/release\.json$/;

/**
 * Adds the releases that are about to be restored to the keep list. `unpackedAt` tells where a path of the backup is
 * now; null: it is not restored.
 */
export function keepRestoredReleases(
  base: string,
  { entries }: Pick<Manifest, 'entries'>,
  unpackedAt: (path: string) => string | null,
): void {
  const releases = entries.flatMap(({ path }) => {
    const { configDir, name } = releaseFile.exec(path)?.groups ?? {};
    return configDir === undefined || name === undefined || unpackedAt(path) === null ? [] : [{ configDir, name }];
  });
  for (const [configDir, own] of groupBy(releases, ({ configDir }) => configDir)) {
    const state = readHostSettings(unpackedAt(configDir) ?? join(base, configDir))?.state;
    if (state === undefined) continue;
    const file = join(base, state, 'keep-releases');
    mkdirSync(join(base, state), { recursive: true });
    // The present releases stay listed, because the restore may still fail.
    const names = new Set([...linesOf(file), ...own.map(({ name }) => name)]);
    replaceFile(file, [...names].map((name) => `${name}\n`).join(''), { mode: 0o644, durable: true });
  }
}

/** The folder belongs to the agent, so root must not follow a link in it. */
function linesOf(file: string): readonly string[] {
  if (!existsSync(file)) return [];
  const fd = openSync(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    return readFileSync(fd, 'utf8').split('\n').filter(Boolean);
  } finally {
    closeSync(fd);
  }
}
