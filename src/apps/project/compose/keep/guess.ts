// A release of version 0.4.0 or earlier does not record its variables. Its sealed values show most of them.
import type { EnvFileRecord, Release, SourceEnv } from '../../../model/release.ts';
import { processNameOf } from '../convert/conversion.ts';
import type { LoadedCompose } from '../load/model.ts';
import type { Stack } from '../stack.ts';
import { placeholderOf, placeholdersIn } from './placeholders.ts';
import { unsealedUses } from './uses.ts';

/** The variables that are not set here, but were set for the release. */
function interpolated({ loaded, loadWith }: Stack, { processes }: Release): readonly string[] {
  const unset = [...loaded.trace.unset].filter((name) => unsealedUses(loaded, name).length === 0);
  if (unset.length === 0) return [];
  const { model } = loadWith({
    files: new Map(),
    variables: new Map(unset.map((name) => [name, placeholderOf(name)])),
  });
  const [sealed, plain, certain] = [new Set<string>(), new Set<string>(), new Set<string>()];
  for (const [service, { environment = {}, secrets = [], configs = [] }] of Object.entries(model.services)) {
    const old = processes[processNameOf(service)];
    if (old === undefined) continue;
    for (const [variable, value] of Object.entries(environment)) {
      const names = placeholdersIn(value ?? '');
      const kind = old.sealed?.[variable] === undefined ? plain : names.length === 1 ? certain : sealed;
      for (const name of names) kind.add(name);
    }
    const words = Object.keys(old.sealedWords ?? {}).join(' ');
    for (const name of unset) if (words.includes(`\${${name}}`)) certain.add(name);
    // A release could not be made without the variable of such a file.
    const files = [
      ...secrets.map(({ source }) => model.secrets?.[source]),
      ...configs.map(({ source }) => model.configs?.[source]),
    ];
    for (const file of files) if (file?.environment !== undefined) certain.add(file.environment);
  }
  return unset.filter((name) => certain.has(name) || (sealed.has(name) && !plain.has(name)));
}

/** An env file has the sealed variables that all of its services have, and that their `environment` does not explain. */
function ofServices({ trace, model }: LoadedCompose, { processes }: Release): readonly EnvFileRecord[] {
  return trace.filesWith('service', 'missing').flatMap((file) => {
    const users = [...trace.file(file).services].flatMap((service) => {
      const old = processes[processNameOf(service)];
      const own = Object.keys(model.services[service]?.environment ?? {});
      return old === undefined
        ? []
        : { own, rest: Object.keys(old.sealed ?? {}).filter((name) => !own.includes(name)) };
    });
    const names = [...new Set(users.flatMap(({ rest }) => rest))]
      .filter((name) => users.every(({ own, rest }) => own.includes(name) || rest.includes(name)))
      .sort();
    return names.length === 0 ? [] : { file, variables: names.map((name) => ({ name })), isWhole: true as const };
  });
}

export function guessedRecord(stack: Stack, serving: Release): SourceEnv {
  const { loaded } = stack;
  if (serving.source !== 'compose') return {};
  const files = ofServices(loaded, serving);
  const shell = interpolated(stack, serving).map((name) => ({ name }));
  const from = shell.length > 0 || files.length > 0 ? loaded.trace.filesWith('project', 'missing') : [];
  const others = from.filter((name) => !files.some(({ file }) => file === name)).map((file) => ({ file }));
  return { files: [...files, ...others], from, shell };
}
