// Records what scripts write into the project. It is not part of the container, so it can become stale.
import { lstatSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readOptionalFile } from '../base/optional-file.ts';
import type { Step } from '../config/steps.ts';
import type { BuildJob, BuildState } from './job.ts';
import { stepTitle } from './step-title.ts';
import { type ProjectWrite, projectWritesSchema } from './stored.ts';

/** Beside the root. */
const writesFile = 'project-writes.json';
/** Limits the time for a large project. Upper folders come first. */
const maxEntries = 20_000;
const maxPaths = 20;

/** Runs a step, and adds the paths that it creates or changes to the state. */
export async function notingWrites(
  job: BuildJob,
  state: BuildState,
  step: Step,
  run: () => Promise<void>,
): Promise<BuildState> {
  const before = stampsOf(job.project, () => true);
  await run();
  const after = stampsOf(job.project, (folder) => before.stamps.has(folder));
  const paths = [...after.stamps]
    .filter(([path, stamp]) => before.stamps.get(path) !== stamp && before.listed.has(dirname(path)))
    .map(([path]) => path)
    .slice(0, maxPaths);
  if (paths.length === 0) return state;
  return { ...state, projectWrites: [...(state.projectWrites ?? []), { step: stepTitle(step), paths }] };
}

interface Stamps {
  /** By relative path. */
  readonly stamps: ReadonlyMap<string, string>;
  /** The folders whose entries it has. */
  readonly listed: ReadonlySet<string>;
}

function stampsOf(project: string, enters: (folder: string) => boolean): Stamps {
  const stamps = new Map<string, string>();
  const listed = new Set<string>();
  const folders = ['.'];
  for (const folder of folders) {
    if (stamps.size > maxEntries) break;
    try {
      for (const name of readdirSync(join(project, folder)).sort()) {
        if (name === '.git' || name === '.vagga') continue;
        const path = join(folder, name);
        const stats = lstatSync(join(project, path), { throwIfNoEntry: false });
        if (stats === undefined) continue;
        stamps.set(path, stats.isDirectory() ? 'folder' : `${stats.ino} ${stats.size} ${stats.ctimeMs}`);
        if (stats.isDirectory() && enters(path)) folders.push(path);
      }
      listed.add(folder);
    } catch {
      // A step cannot write to a folder that the builder cannot read.
    }
  }
  return { stamps, listed };
}

export function keepProjectWrites(job: BuildJob, { projectWrites }: BuildState): void {
  if (projectWrites !== undefined) writeFileSync(join(dirname(job.root), writesFile), JSON.stringify(projectWrites));
}

/** Also empty if the build has no readable record. */
export function projectWritesOf(built: string): readonly ProjectWrite[] {
  return readOptionalFile(join(built, writesFile), projectWritesSchema) ?? [];
}
