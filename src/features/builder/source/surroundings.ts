// Collects what a deployment takes from this computer beside the files.
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import type { ComposeOptions } from '../../../apps/project/compose/options.ts';
import { ManifestError } from '../../../apps/project/failure.ts';
import { checkoutOf } from '../../../apps/project/git.ts';
import type { Project } from '../../../apps/project/locate.ts';
import { localImagePrefix } from '../../../apps/project/manifest/values.ts';
import { buildsOf } from '../../../apps/project/sources/dockerfile-input.ts';
import { errorText } from '../../../base/error-text.ts';
import { dirname, relative, resolve, withSlashes } from '../../../base/local-path.ts';
import { UsageError } from '../../../client/exits.ts';
import { buildSecrets, secretKeys } from '../../../vagga/dockerfile/secrets.ts';
import type { Surroundings } from './header.ts';
import { loginsOf } from './logins.ts';
import { topNameOf } from './read.ts';
import { readingOf } from './reading.ts';
import { imageFileOf, isWithin, programsOf, type Selection } from './select.ts';

export function refuseLocalImages(project: Project): void {
  const image = programsOf(project).find(({ keys }) => keys.image?.startsWith(localImagePrefix))?.keys.image;
  if (image)
    throw new UsageError(
      `the cluster's builder cannot read ${image} from this computer. Push the image to a registry, or add: --builder docker`,
    );
}

/** The builder would look for such a file at a path of its own, so it must not be sent in vain. */
export function refuseOutsideFiles(project: Project, { file = [], envFile = [] }: ComposeOptions, from: string): void {
  const { folder, compose } = project;
  const bound = programsOf(project).flatMap(({ sealed }) => [...(sealed?.bound?.values() ?? [])]);
  const others = [...(compose?.inputs ?? []), ...bound].filter((path) => !isWithin(path, folder));
  if (others.length === 0) return;
  const parent = dirname(folder);
  const roots = [
    ...[...file, ...envFile].map((path) => resolve(from, path)),
    ...[checkoutOf(folder)?.top ?? [], isWithin(withSlashes(homedir()), parent) ? [] : parent].flat(),
  ];
  const outside = others.find((path) => existsSync(path) && !roots.some((root) => isWithin(path, root)));
  if (outside !== undefined)
    throw new UsageError(
      `the cluster's builder gets no file from outside the project, such as ${outside}. Move it into the project, or add: --builder docker`,
    );
}

/** The first of `projects` is deployed. `from` is the working folder. */
export function surroundingsOf(
  projects: readonly [Project, ...Project[]],
  selection: Selection,
  options: ComposeOptions,
  from: string,
  env: NodeJS.ProcessEnv,
): Omit<Surroundings, 'named' | 'answers'> {
  const [project] = projects;
  const near = (path: string): string => `./${relative(from, resolve(from, path))}`;
  const archive = options.image === undefined ? null : imageFileOf(from, programsOf(project)[0]?.keys.image ?? '');
  const secrets = projects.flatMap((each) => secretsOf(each, env));
  const ofVagga = Object.entries(env).filter(([name]) => name.startsWith('VAGGAENV_'));
  return {
    folder: `${topNameOf(selection)}/${relative(selection.top, from)}`,
    selection: {
      ...options,
      ...(options.file && { file: options.file.map(near) }),
      ...(options.envFile && { envFile: options.envFile.map(near) }),
      ...(archive !== null && { image: near(archive) }),
    },
    variables: { ...(Object.fromEntries(ofVagga) as Surroundings['variables']), ...project.compose?.environment },
    // A key that stands for two values identifies neither.
    buildSecrets: Object.fromEntries(
      secrets.filter(([key, value]) => secrets.every((other) => other[0] !== key || other[1] === value)),
    ),
    logins: loginsOf(projects, env),
    reading: readingOf(project),
  };
}

function secretsOf(project: Project, env: NodeJS.ProcessEnv): readonly (readonly [string, string])[] {
  return buildsOf(project).flatMap(({ secrets }) => {
    try {
      const values = buildSecrets(project.folder, secrets, { ...env, ...project.compose?.variables });
      return [...secrets].flatMap(([id, source]) =>
        secretKeys(id, source).map((key) => [key, Buffer.from(values.get(id) ?? []).toString('base64')] as const),
      );
    } catch (error) {
      throw new ManifestError(errorText(error));
    }
  });
}
