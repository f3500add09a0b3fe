// Adds what a project without a manifest or a Dockerfile leaves unsaid.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { replacesDerivedDatabase } from './databases.ts';
import type { Project } from './locate.ts';
import { withDefaults } from './manifest/defaults.ts';
import { hasOwnImage, manifestFile } from './manifest/manifest.ts';
import type { DatabaseForm } from './starter/starter.ts';

/**
 * `servesFolder` tells whether the app that runs now publishes the project folder as it is. `databaseForm` tells which form
 * of its database fits its secrets and the hosts.
 */
export async function withProjectDefaults(
  project: Project,
  servesFolder: () => Promise<boolean>,
  databaseForm: () => Promise<DatabaseForm> = async () => 'key',
): Promise<Project> {
  const { folder, kind, manifest } = project;
  if (kind !== 'dockerfile' && kind !== 'starter') return project;
  const exists = (file: string): boolean => existsSync(join(folder, file));
  const web = manifest.processes.find(({ name }) => name === 'web');
  if ((web === undefined ? [...manifest.processes, ...manifest.jobs] : [web]).some(hasOwnImage)) return project;
  const asBefore: Project = { ...project, kind: exists('index.html') ? 'static' : null };
  // Version 0.2.0 published such a folder without its build.
  if (
    asBefore.kind === 'static' &&
    web !== undefined &&
    Object.keys(web.keys).every((key) => key === 'http') &&
    (await servesFolder())
  )
    return asBefore;
  if (kind === 'dockerfile') {
    const text = exists(manifestFile) ? null : (await import('./starter/procfile.ts')).procfileManifest(folder);
    return text === null ? project : { ...project, manifest: withDefaults(manifest, text, 'Procfile') };
  }
  const { starterOf } = await import('./starter/starter.ts');
  const usual = starterOf(folder);
  const formOf = async (): Promise<DatabaseForm> => {
    if (manifest.processes.some(({ name }) => name === 'db')) return 'process';
    return replacesDerivedDatabase(manifest) ? 'own' : databaseForm();
  };
  const starter = usual?.needsPostgres ? starterOf(folder, await formOf()) : usual;
  if (starter === null) return asBefore;
  return { ...project, starter, manifest: withDefaults(manifest, starter.manifest, starter.title) };
}
