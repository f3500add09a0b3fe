// What `deploy` tells the user about variables that this machine lacks.
import { listText } from '../../../changes/settings.ts';
import { processNameOf } from '../convert/conversion.ts';
import { importableFile } from './restore.ts';
import { projectVariables, type Restored } from './restored.ts';
import { unsealedUses } from './uses.ts';
import type { KeptValues } from './values.ts';

export function keptNotes(values: KeptValues): readonly string[] {
  const { loaded, kept, serving, ofSecrets, fileOfSecrets } = values.restored;
  const open = projectVariables(kept).filter(
    ({ name, value }) =>
      value && (loaded.trace.uses.has(name) || name.startsWith('COMPOSE_')) && !loaded.trace.shell.has(name),
  );
  const variables = [...new Set([...values.names, ...open.map(({ name }) => name)])].sort();
  const files = values.filesOf(variables).join(' and ');
  const [whose, keeps] = serving === null ? ['production', 'take'] : ['the serving release', 'keep'];
  return [
    variables.length > 0 &&
      `Without ${files || 'a value on this machine'}, these variables ${keeps} the values of ${whose}: ${listText(variables)}.`,
    values.files.size > 0 &&
      `These files are missing here, and keep their content of the serving release: ${listText([...values.files])}.`,
    ofSecrets.length > 0 &&
      `These variables are not set here, and get the secrets of their names: ${listText(ofSecrets)}.`,
    fileOfSecrets !== undefined &&
      `${fileOfSecrets} is missing here, so its services get the secrets of the app instead.`,
  ].filter((note) => note !== false);
}

/** Names the variables that a stage does without. */
export function withheldNotes({ withheld }: Restored): readonly string[] {
  const files = [...(withheld?.files ?? [])];
  const names = withheld?.names.filter((name) => files.some(([, values]) => values.get(name) === null)) ?? [];
  if (names.length === 0) return [];
  return [
    `The stage does not get ${listText(names)} from the env files of production. For values of its own, use --env-file, or "environ" below "stages".`,
  ];
}

/** Completes the problems of a project that lacks an env file. `app` is the one that is deployed. */
export function missingFileAdvice(app: string, { loaded }: Restored): readonly string[] {
  const lacks = (kind: string): boolean => loaded.problems.some((each) => each.kind === kind);
  const ofServices = lacks('missing-file') ? loaded.trace.filesWith('service', 'missing') : [];
  const ofProject = lacks('required-variable') ? loaded.trace.filesWith('project', 'missing') : [];
  return [...new Set([...ofServices, ...ofProject])].map((file) => {
    const canImport = !ofServices.includes(file) || file === importableFile(loaded);
    const other = canImport ? `, or run there:  stellwerk secrets import ${app} --from ${file}` : '.';
    return `No serving release of ${app} has the values of ${file}. Deploy once from a checkout that has this file${other}`;
  });
}

export function unverifiedDoubts(values: KeptValues): readonly string[] {
  if (values.unverified.size === 0) return [];
  const files = values.filesOf([...values.names]).join(' and ') || '.env';
  return [
    `The serving release does not record the text around the variables in ${listText([...values.unverified])}, so a change of that text has no effect. Deploy this change from a checkout that has ${files}.`,
  ];
}

/** The variables in use that have lost their source. Those that the shell has set may now come from a tracked file. */
function replacedVariables({ loaded: { trace }, record, kept, secrets }: Restored): readonly string[] {
  const isKept = (name: string): boolean => projectVariables(kept).some((each) => each.name === name);
  const ofShell = (record.shell ?? []).filter(({ name, value }) => value === undefined && !trace.shell.has(name));
  const unset = projectVariables(record).filter(({ name, value }) => value !== '' && trace.unset.has(name));
  const names = [...ofShell, ...unset].map(({ name }) => name);
  return [...new Set(names)].filter((name) => trace.uses.has(name) && !isKept(name) && !secrets.includes(name));
}

/** Missing env files whose values the guess cannot have kept: they may have overridden another file, or a service is new. */
function unexplainedFiles({ loaded: { trace, model }, serving }: Restored): readonly string[] {
  const processes = Object.entries(serving?.processes ?? {}).filter(([, { sealed }]) => sealed !== undefined);
  const hasSealed = (service: string): boolean => processes.some(([name]) => name === processNameOf(service));
  const isShared = (service: string): boolean =>
    trace.filesWith('service', 'read').some((file) => trace.file(file).services.has(service));
  const overriding = trace
    .filesWith('service', 'missing', 'replaced')
    .filter((file) => [...trace.file(file).services].some((service) => hasSealed(service) && isShared(service)));
  const present = Object.keys(model.services).map(processNameOf);
  const isRenamed = trace.unset.size > 0 && processes.some(([name]) => !present.includes(name));
  return [...overriding, ...(isRenamed ? trace.filesWith('project', 'missing', 'replaced') : [])];
}

/** Complete sentences about variables that may fall back to their defaults. */
export function fallbackDoubts(app: string, restored: Restored): readonly string[] {
  const { loaded, record, kept, isGuessed, production, secrets, withheld } = restored;
  const { trace } = loaded;
  const [before = [], now] = [record.from, trace.filesWith('project', 'read', 'replaced')];
  const isOther = kept.from?.length === 0 && before.some((file) => !now.includes(file));
  const unknown = [...trace.unset].filter(
    (name) => isGuessed && kept.from?.length && unsealedUses(loaded, name).length > 0,
  );
  const lacking = projectVariables(production ?? {})
    .filter(({ name, value }) => value === undefined && trace.unset.has(name) && !secrets.includes(name))
    .map(({ name }) => name)
    .filter((name) => !withheld?.names.includes(name));
  const replaced = replacedVariables(restored);
  const unexplained = isGuessed ? unexplainedFiles(restored) : [];
  return [
    replaced.length > 0 &&
      `The serving release got ${listText(replaced)} from an env file or the environment, and would now get other values or defaults. To keep them, set them in the environment.`,
    unexplained.length > 0 &&
      `The serving release does not record which of its values came from ${unexplained.join(' or ')}. Deploy once from a checkout that has this file, or with --yes if it never existed.`,
    isOther && `The app got its variables from ${before.join(' and ')}, and now from ${now.join(' and ')}.`,
    unknown.length > 0 &&
      `The serving release does not record whether ${before.join(' or ')} has set ${listText(unknown)}. Deploy once from a checkout that has this file.`,
    lacking.length > 0 &&
      `${app} has no values for ${listText(lacking)}, and cannot use those of production. Store its own:  stellwerk secrets import ${app} --from FILE`,
  ].filter((doubt) => doubt !== false);
}
