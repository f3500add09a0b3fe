// Finds the logins that a build needs for private images. The builder gets no other login.
import { existsSync, readFileSync } from 'node:fs';
import { withDatabases } from '../../../apps/project/databases.ts';
import { vaggaFiles } from '../../../apps/project/kind-rules.ts';
import type { Project } from '../../../apps/project/locate.ts';
import { buildsOf, contextsOf } from '../../../apps/project/sources/dockerfile-input.ts';
import { join } from '../../../base/local-path.ts';
import { isHub, parseReference, type RegistryReference } from '../../../oci/reference.ts';
import { findLogin } from '../../../oci/registry/credentials.ts';
import type { Surroundings } from './header.ts';
import { programsOf } from './select.ts';

/** The words of a Dockerfile that name an image or a stage, with the values of its arguments. */
export function imagesInDockerfile(text: string, args: ReadonlyMap<string, string>): readonly string[] {
  const values = new Map<string, string>();
  const expand = (word: string): string =>
    word
      .replace(/["']/g, '')
      .replace(
        /\$(?:\{(\w+)(?::?-([^}]*))?\}|(\w+))/g,
        (_, long, fallback, short) => values.get(long ?? short) || fallback || '',
      );
  return text
    .replace(/\\[ \t]*\n/g, ' ')
    .split('\n')
    .flatMap((line) => {
      const [instruction = '', ...words] = line.trim().split(/\s+/);
      if (/^ARG$/i.test(instruction))
        for (const [, name = '', value] of words.map((word) => /^(\w*)(?:=(.*))?/.exec(word) ?? []))
          values.set(name, args.get(name) ?? (value === undefined ? (values.get(name) ?? '') : expand(value)));
      if (/^FROM$/i.test(instruction)) return words.find((word) => !word.startsWith('--')) ?? [];
      return words.flatMap((word) => /^--(?:mount=(?:.*,)?)?from=([^,]+)/.exec(word)?.[1] ?? []).map(expand);
    })
    .map(expand);
}

function imagesOf(project: Project): readonly string[] {
  const args = new Map(buildsOf(project).flatMap((build) => [...build.args]));
  const vagga = vaggaFiles
    .map((name) => join(project.folder, name))
    .filter((file) => project.kind === 'vagga' && existsSync(file));
  return [
    ...programsOf(withDatabases(project)).flatMap(({ keys }) => keys.image ?? []),
    ...contextsOf(project).flatMap(({ text }) => imagesInDockerfile(text, args)),
    ...vagga.flatMap((file) =>
      [...readFileSync(file, 'utf8').matchAll(/(?:!OciImage|\bimage:)\s+["']?([^\s"'{}[\],]+)/g)].map(
        ([, name = '']) => name,
      ),
    ),
  ];
}

export function loginsOf(projects: readonly Project[], env: NodeJS.ProcessEnv): Surroundings['logins'] {
  const references = [...new Set(projects.flatMap(imagesOf))]
    .map(parseReference)
    .filter((each): each is RegistryReference => 'kind' in each && each.kind === 'registry')
    // These are public, and the name of a stage looks like one.
    .filter(({ host, repository }) => !(isHub(host) && repository.startsWith('library/')));
  return Object.fromEntries(
    references.flatMap(({ host, repository }) => {
      const login = findLogin(host, repository, env);
      if (login === null) return [];
      const { header, refreshToken } = login;
      return [
        [
          `${host}/${repository}`,
          refreshToken === null ? { auth: header.replace('Basic ', '') } : { identitytoken: refreshToken },
        ],
      ];
    }),
  );
}
