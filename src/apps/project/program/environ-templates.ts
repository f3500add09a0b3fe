// Finds the values of `environ` that contain the address of a process, as in `http://${DB_HOST}:${DB_PORT}/`, a
// variable about the app, or a secret.

import { appVariableIn } from '../../model/app-variables.ts';
import type { Program } from '../../model/release.ts';
import type { ProgramDraft } from './input.ts';
import { addressVariables } from './own-addresses.ts';
import { referencesOf } from './references.ts';

const reference = /\$\{(\w+)\}/g;

/** The scheduler completes these values, because only it knows the doors. `environ` has all variables of the program. */
export function environTemplates(
  input: ProgramDraft,
  environ: ReadonlyMap<string, string>,
  ownAddresses: readonly string[],
): Pick<Program, 'environTemplates' | 'references'> {
  const { declared, project } = input;
  const references = referencesOf(input, environ);
  const { keys } = project.manifest;
  // A secret overrides the address, and must not become part of a value that is stored in clear text.
  const offered = declared.keys.defaultEnviron === false ? [] : addressVariables(project.manifest);
  const known = offered.filter((name) => !keys.secrets?.includes(name));
  const withOwnAddress = (text: string, name: string): string =>
    ownAddresses.includes(name) && known.includes(name) ? (environ.get(name) ?? text) : text;
  const templates = [...environ]
    .filter(([name]) => declared.keys.environ?.has(name) || keys.environ?.has(name))
    .filter(
      ([variable, value]) =>
        references.has(variable) ||
        appVariableIn(value) ||
        [...value.matchAll(reference)].some(([, name = '']) => known.includes(name)),
    )
    .map(([name, value]) => [name, value.replace(reference, withOwnAddress)] as const);
  if (templates.length === 0) return {};
  return {
    environTemplates: Object.fromEntries(templates),
    ...(references.size > 0 && { references: Object.fromEntries(references) }),
  };
}
