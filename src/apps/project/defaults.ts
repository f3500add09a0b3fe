// Adds what a project without a manifest or a Dockerfile leaves unsaid.

import type { Release } from '../model/release.ts';
import { replacesDerivedDatabase } from './databases.ts';
import type { Project } from './locate.ts';
import { usualBuild } from './manifest/build.ts';
import { withDefaults } from './manifest/defaults.ts';
import { hasOwnImage, manifestFile } from './manifest/manifest.ts';
import { siteFolder } from './private-files.ts';
import { filesIn } from './starter/files.ts';
import type { DatabaseForm } from './starter/starter.ts';
import { wishesOf, withoutGeneratedBuild } from './starter/wishes.ts';

/** What the cluster knows of the app. It is asked only where that matters. */
export interface AppFacts {
  serving(): Promise<Pick<Release, 'static' | 'origins' | 'secrets'> | null>;
  /** The form of the database that fits the app and its secrets. */
  databaseForm(): Promise<DatabaseForm>;
}

export const newApp: AppFacts = { serving: async () => null, databaseForm: async () => 'key' };

export async function withProjectDefaults(project: Project, facts: AppFacts = newApp): Promise<Project> {
  const { folder, kind } = project;
  if (kind !== 'dockerfile' && kind !== 'starter') return project;
  const files = filesIn(folder);
  const { manifest, build } = withoutGeneratedBuild(folder, project.manifest);
  const web = manifest.processes.find(({ name }) => name === 'web');
  if ((web === undefined ? [...manifest.processes, ...manifest.jobs] : [web]).some(hasOwnImage)) return project;
  if (kind === 'dockerfile') {
    const text = files.has(manifestFile) ? null : (await import('./starter/procfile.ts')).procfileManifest(folder);
    return text === null ? project : { ...project, manifest: withDefaults(manifest, text, 'Procfile') };
  }
  const [{ chooseRecipe }, { starterOf }] = await Promise.all([
    import('./starter/languages.ts'),
    import('./starter/starter.ts'),
  ]);
  const serving = await facts.serving();
  const own = wishesOf(folder, manifest, build);
  const servesSite = (title: string): boolean =>
    hasNginx(serving, title) || Object.values(serving?.static ?? {}).includes(siteFolder);
  const chosen = chooseRecipe(files, { ...own, servesSite });
  if (chosen === null)
    return { ...project, manifest, kind: files.has('index.html') && build === null ? 'static' : null };
  const formOf = async (): Promise<DatabaseForm> => {
    if (manifest.processes.some((each) => each.name === 'db' && hasOwnImage(each))) return 'process';
    return replacesDerivedDatabase(manifest) ? 'own' : facts.databaseForm();
  };
  const wishes = {
    ...own,
    hasDatabase: own.hasDatabase === true || Object.hasOwn(serving?.secrets ?? {}, 'DATABASE_URL'),
  };
  const starter = starterOf(files, chosen, chosen.recipe.postgres ? await formOf() : 'key', wishes);
  return {
    ...project,
    starter: { ...starter, build: build ?? usualBuild },
    manifest: withDefaults(manifest, starter.manifest, starter.title),
  };
}

function hasNginx(serving: Pick<Release, 'static' | 'origins'> | null, title: string): boolean {
  return (serving?.origins ?? []).some(({ kind, name }) =>
    // Docker and Podman do not name the base.
    kind === 'engine'
      ? name.endsWith(title) && Object.keys(serving?.static ?? {}).length === 0
      : kind === 'base' && /(?:^|\/)nginx:/.test(name),
  );
}
