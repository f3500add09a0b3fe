// Where a host has the volumes of its apps. Paths are those of the host, without `base`.
import { readdirSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { appNamePattern, sandboxOf } from '../../../apps/model/names.ts';
import { installedDataDir } from '../../../apps/setup/host-files.ts';
import { loadMaster, type MasterConfig } from '../../../lithos/config/master.ts';
import { loadSandbox, type SandboxConfig } from '../../../lithos/config/sandbox.ts';
import { readVolumeRecord, recordPathOf } from '../../../lithos/volumes/record.ts';
import { agentOptions } from './host.ts';
import type { SavedVolumes } from './manifest.ts';
import { isThere } from './swap.ts';

export const usualVolumesDir = join(installedDataDir, 'volumes');

/** Excludes records, old copies and what a restore has kept. */
export function isVolumeName(name: string): boolean {
  return /^\w[\w-]*$/.test(name);
}

/** Null: lithos is not set up. Its `sandboxesDir` includes `base`, unless master.yaml gives an absolute path. */
export function masterOn(base: string): MasterConfig | null {
  const file = agentOptions(base)['lithos-master'];
  const loaded = loadMaster(join(base, typeof file === 'string' ? file : '/etc/lithos/master.yaml'));
  return loaded.kind === 'loaded' ? loaded.master : null;
}

/** Null: the host is not set up for apps. */
export function appSandboxOn(base: string, app: string): SandboxConfig | null {
  const master = masterOn(base);
  const loaded = master && loadSandbox(join(master.sandboxesDir, `${sandboxOf(app)}.yaml`));
  return loaded === null || loaded.kind === 'refused' ? null : loaded.value;
}

/** The folder that contains APP/NAME. */
export function volumesDirOf(base: string): string {
  const anyApp = 'any-app';
  const own = appSandboxOn(base, anyApp)?.volumesDir;
  return own && basename(own) === anyApp ? dirname(own) : usualVolumesDir;
}

/** `APP/NAME` of each volume in the folder. */
export function volumesIn(base: string, dir: string): readonly string[] {
  const names = (folder: string): readonly string[] => {
    try {
      const entries = readdirSync(join(base, folder), { withFileTypes: true });
      return entries.flatMap((entry) => (entry.isFile() ? [] : [entry.name])).sort();
    } catch {
      return [];
    }
  };
  return names(dir)
    .filter((app) => appNamePattern.test(app))
    .flatMap((app) => names(join(dir, app)).flatMap((name) => (isVolumeName(name) ? [`${app}/${name}`] : [])));
}

/** The path without symbolic links, or the path itself if it does not exist. */
export function realPathOn(base: string, path: string): string {
  try {
    const real = `/${relative(realpathSync(base), realpathSync(join(base, path)))}`;
    return real.startsWith('/..') ? path : real;
  } catch {
    return path;
  }
}

/** Adds the record of each path that is a volume, because the folder alone does not say which volume it is. */
export function withRecords(base: string, paths: readonly string[]): readonly string[] {
  return paths.flatMap((path) => (isThere(join(base, recordPathOf(path))) ? [path, recordPathOf(path)] : [path]));
}

export function describeVolumes(base: string): SavedVolumes {
  const dir = volumesDirOf(base);
  const records = volumesIn(base, dir).flatMap((volume) => {
    const record = readVolumeRecord(join(base, dir, volume));
    if (record === null || record === 'unreadable') return [];
    return [[volume, { id: record.id, generation: record.generation, usedAtMs: record.usedAtMs }] as const];
  });
  return { dir, realDir: realPathOn(base, dir), records: Object.fromEntries(records) };
}
