import { parseReference } from '../../../oci/reference.ts';
import { appVariables } from '../../model/app-variables.ts';
import type { Manifest } from '../manifest/manifest.ts';
import type { ProgramDraft } from './input.ts';

/** A process with such a name is named after its role, and probably has the project's own code. */
const roles = /^(?:web|www|app|api|server|service|worker|backend|frontend|admin|proxy|db|database|cache|queue)$/;

function variablesOf(process: string): readonly string[] {
  const prefix = process.toUpperCase().replaceAll('-', '_');
  return [`${prefix}_HOST`, `${prefix}_PORT`];
}

/** The variables PROCESS_HOST and PROCESS_PORT that the scheduler sets. */
export function addressVariables({ processes }: Manifest): readonly string[] {
  return processes
    .filter((process) => process.keys.port !== 'none' && !process.keys.once)
    .flatMap(({ name }) => variablesOf(name));
}

/**
 * The variables of a process that is named after its program. Programs such as Ollama and n8n read them as the address on
 * which they must listen. `texts` are the words and variables of the program, which may ask for them.
 */
function misleadingAddresses({ declared, source }: ProgramDraft, texts: readonly string[]): readonly string[] {
  const { name, keys } = declared;
  if (source.kind !== 'oci' || roles.test(name)) return [];
  const names = variablesOf(name);
  const reference = parseReference(keys.image ?? '');
  const isNamesake =
    ('repository' in reference && reference.repository.split('/').at(-1) === name) ||
    [...(source.environ?.keys() ?? [])].some((each) => each.startsWith(`${names[0]?.slice(0, -'HOST'.length)}`));
  return isNamesake ? names.filter((each) => !texts.some((text) => text.includes(each))) : [];
}

/**
 * The variables that the scheduler must not set for this program, above all those that the user sets. Those of an image or
 * of vagga.yaml do not count: they are defaults for other places, such as localhost.
 */
export function ownAddresses(input: ProgramDraft, texts: readonly string[]): readonly string[] {
  const { declared, own, project } = input;
  if (declared.keys.defaultEnviron === false) return [];
  const { keys } = project.manifest;
  const misleading = misleadingAddresses(input, texts);
  const isSet = (name: string): boolean => [declared.keys, keys, own].some(({ environ }) => environ?.has(name));
  return [...addressVariables(project.manifest), ...appVariables]
    .filter((name) => isSet(name) || misleading.includes(name))
    .sort();
}
