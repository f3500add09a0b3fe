// The folders in `volumes-dir` of sandboxes.
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, realpathSync, renameSync } from 'node:fs';
import { lstat, readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { formatProblem } from '../config/problem.ts';
import { BadRequest } from './bad-request.ts';
import { mountsBelow } from './clean/unused.ts';
import { sandboxNamePattern } from './config/common.ts';
import { releaseIdRange } from './config/id-range.ts';
import type { MasterConfig } from './config/master-config.ts';
import { loadSandbox } from './config/sandbox.ts';
import type { VolumeSizes } from './status.ts';

const removedPrefix = '.removed-volumes.';
const measureEveryMs = 60_000;

/**
 * Throws if the volumes must stay. Otherwise their names are free on return, and the promise tells when the files are
 * gone. The caller has checked that the sandbox has no processes.
 */
export function removeVolumes({ sandboxesDir }: MasterConfig, sandbox: string): Promise<unknown> {
  if (!sandboxNamePattern.test(sandbox)) throw new BadRequest(`${sandbox} is not the name of a sandbox`);
  const loaded = loadSandbox(join(sandboxesDir, `${sandbox}.yaml`));
  if (loaded.kind === 'refused') throw new BadRequest(loaded.problems.map(formatProblem).join('; '));
  const { volumesDir, allowRemoveVolumes, writablePaths } = loaded.value;
  if (volumesDir === null || !allowRemoveVolumes) {
    throw new BadRequest(`${loaded.file} does not allow it (volumes-dir, allow-remove-volumes: true)`);
  }
  const parent = dirname(volumesDir);
  if (existsSync(volumesDir)) {
    const [mount] = mountsBelow(readFileSync('/proc/self/mountinfo', 'utf8'), realpathSync(volumesDir));
    if (mount !== undefined) throw new BadRequest(`${mount} is a mount point; unmount it first`);
    renameSync(volumesDir, join(parent, `${removedPrefix}${randomUUID()}`));
  }
  if ([...writablePaths.values()].every((path) => path === volumesDir)) releaseIdRange(loaded.value, sandbox);
  // Includes what an interrupted removal has left.
  const removed = existsSync(parent) ? readdirSync(parent).filter((name) => name.startsWith(removedPrefix)) : [];
  return Promise.all(removed.map((name) => rm(join(parent, name), { recursive: true, force: true })));
}

/** Containers change the files meanwhile, so whatever cannot be read counts as empty. */
async function bytesOf(path: string): Promise<number> {
  const stats = await lstat(path).catch(() => null);
  const inside = stats?.isDirectory() ? await entrySizes(path) : [];
  return inside.reduce((sum, [, bytes]) => sum + bytes, (stats?.blocks ?? 0) * 512);
}

async function entrySizes(dir: string): Promise<readonly (readonly [name: string, bytes: number])[]> {
  const sizes: [string, number][] = [];
  for (const name of await readdir(dir).catch(() => [])) sizes.push([name, await bytesOf(join(dir, name))]);
  return sizes;
}

/** The returned function takes `volumes-dir` by sandbox. It answers at once and measures in the background. */
export function volumeMeter(): (dirs: ReadonlyMap<string, string>) => VolumeSizes {
  const known = new Map<string, { sizes: VolumeSizes[string]; dueMs: number }>();
  return (dirs) => {
    for (const sandbox of known.keys()) if (!dirs.has(sandbox)) known.delete(sandbox);
    for (const [sandbox, dir] of dirs) {
      const entry = known.get(sandbox) ?? { sizes: {}, dueMs: 0 };
      if (!existsSync(dir)) known.delete(sandbox);
      else if (performance.now() >= entry.dueMs) {
        known.set(sandbox, entry);
        entry.dueMs = Number.POSITIVE_INFINITY;
        void entrySizes(dir).then((sizes) => {
          entry.sizes = Object.fromEntries(sizes);
          entry.dueMs = performance.now() + measureEveryMs;
        });
      }
    }
    return Object.fromEntries([...known].map(([sandbox, { sizes }]) => [sandbox, sizes]));
  };
}
