// A folder with a Dockerfile and without a vagga.yaml is a project with one container.
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { dockerfileIn } from '../dockerfile/read.ts';
import { type LoadedProject, loadProject, mainFiles } from './project.ts';

export const dockerfileContainer = 'app';

/** Searches `from` and its parents, but not above a git repository. Returns null if there is no Dockerfile. */
export function findDockerfile(from: string): { readonly root: string; readonly file: string } | null {
  const file = dockerfileIn(from);
  if (file !== null) return { root: from, file };
  return from === dirname(from) || existsSync(join(from, '.git')) ? null : findDockerfile(dirname(from));
}

export function loadDockerfileProject(root: string, file: string): LoadedProject {
  const text = `containers: { ${dockerfileContainer}: { setup: [!Dockerfile ${file}] } }`;
  const loaded = loadProject(root, [mainFiles[1]], () => Buffer.from(text));
  return loaded.kind === 'loaded' ? { ...loaded, project: { ...loaded.project, file, isDockerfile: true } } : loaded;
}
