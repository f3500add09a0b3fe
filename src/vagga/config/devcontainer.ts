import { existsSync } from 'node:fs';
import { join } from 'node:path';
import stripJsonComments from 'strip-json-comments';
import { isObject } from '../../base/json.ts';
import { readTextFile } from '../../base/text-file.ts';
import { parseReference } from '../../oci/reference.ts';
import { projectPath } from './project-file.ts';

/** The keys of a devcontainer.json (containers.dev) that a container uses. */
export type Devcontainer =
  | {
      readonly kind: 'read';
      /** Relative to the project. */
      readonly file: string;
      readonly image: string;
      readonly containerEnv: ReadonlyMap<string, string>;
      readonly warnings: readonly string[];
    }
  /** The file may be created later. */
  | { readonly kind: 'absent'; readonly reason: string }
  | { readonly kind: 'refused'; readonly reason: string };

const usualPlaces = ['.devcontainer/devcontainer.json', '.devcontainer.json'] as const;

/** Unsupported keys. Ignoring them would produce a different container than intended. */
const notHere: Readonly<Record<string, string>> = {
  build: 'a Dockerfile is not built here; expected an image, or use the step !Dockerfile',
  dockerFile: 'a Dockerfile is not built here; expected an image, or use the step !Dockerfile',
  dockerComposeFile: 'Docker Compose is not supported; expected an image',
  features: 'features are not installed here; install their content in steps after !Devcontainer',
};
/** Hooks that editors run in the container. They are reported, because users may expect them to run. */
const ofEditors = ['onCreateCommand', 'updateContentCommand', 'postCreateCommand', 'mounts', 'runArgs', 'remoteEnv'];

/** `path` is relative to the project. Null searches the default locations of editors. */
export function readDevcontainer(project: string, path: string | null): Devcontainer {
  const file = path === null ? usualPlaces.find((each) => existsSync(join(project, each))) : projectPath(path);
  if (file === null) return { kind: 'refused', reason: `${path} is outside of the project` };
  if (file === undefined) return { kind: 'absent', reason: `neither ${usualPlaces.join(' nor ')} is there` };
  if (!existsSync(join(project, file))) return { kind: 'absent', reason: `${file} does not exist` };
  return parseDevcontainer(file, readTextFile(join(project, file)));
}

export function parseDevcontainer(file: string, text: string): Devcontainer {
  const refused = (reason: string): Devcontainer => ({ kind: 'refused', reason: `${file}: ${reason}` });
  let value: unknown;
  try {
    // Comments are replaced by spaces, so error positions stay correct.
    value = JSON.parse(stripJsonComments(text, { trailingCommas: true }));
  } catch (error) {
    return { kind: 'refused', reason: `${file}:${placeIn(text, (error as Error).message)}` };
  }
  if (!isObject(value)) return refused('expected an object');
  for (const [key, reason] of Object.entries(notHere)) {
    const given = value[key];
    const isEmpty = given === undefined || (isObject(given) && Object.keys(given).length === 0);
    if (!isEmpty) return refused(`${key}: ${reason}`);
  }
  const { image, containerEnv = {} } = value;
  if (typeof image !== 'string') return refused('image: expected the name of an image');
  const reference = parseReference(image);
  if ('problem' in reference) return refused(reference.problem);
  if (!isObject(containerEnv)) return refused('containerEnv: expected an object');
  const variables = new Map<string, string>();
  const warnings: string[] = [];
  for (const [name, given] of Object.entries(containerEnv)) {
    if (typeof given !== 'string' || name === '' || /[=\0]/.test(name) || given.includes('\0')) {
      return refused(`containerEnv.${name}: expected a text`);
    }
    if (given.includes('${')) warnings.push(`${file}: containerEnv.${name} is left out: \${…} is not replaced here`);
    else variables.set(name, given);
  }
  const ignored = ofEditors.filter((key) => value[key] !== undefined);
  if (ignored.length > 0) warnings.push(`${file}: not done here: ${ignored.join(', ')}`);
  return { kind: 'read', file, image, containerEnv: variables, warnings };
}

/** Converts the character offset in V8's message to a line-based position. */
function placeIn(text: string, message: string): string {
  const [, what = message, at] = /^(.*?)(?: in JSON)? at position (\d+)/s.exec(message) ?? [];
  if (at === undefined) return ` ${what}`;
  const before = text.slice(0, Number(at)).split('\n');
  return `${before.length}:${(before.at(-1) ?? '').length + 1}: ${what}`;
}
