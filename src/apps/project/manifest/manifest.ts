import { readConfig } from '../../../config/load.ts';
import { type ConfigProblem, formatProblem, sortProblems } from '../../../config/problem.ts';
import { ManifestError } from '../failure.ts';
import { type ManifestKeys, manifestSchema, type ProcessKeys, processSchema } from './schema.ts';
import { routeText } from './values.ts';

export const manifestFile = 'stellwerk.yaml';

/** A process, a job or `prepare`, as the manifest describes it. */
export interface Declared {
  readonly name: string;
  readonly keys: Partial<ProcessKeys>;
  /** The path of one of its keys in the file. */
  pathOf(key: string): string;
}

export interface Manifest {
  readonly keys: ManifestKeys;
  /** `web` comes first and includes the keys at the top level. */
  readonly processes: readonly Declared[];
  readonly jobs: readonly (Declared & { readonly at: string })[];
  /** `stellwerk.yaml:12` */
  originOf(path: string): string;
  errorAt(path: string, message: string): ManifestError;
}

type Mistake = readonly [path: string, message: string];

/** At the top level, these keys apply to the whole app instead of `web`. */
const sharedKeys = ['files', 'environ'];

/** Throws a ManifestError with all mistakes. */
export function readManifest(bytes: Uint8Array): Manifest {
  const loaded = readConfig(manifestFile, bytes, manifestSchema);
  if (loaded.kind === 'refused') throw errorOf(loaded.problems);
  const { value: keys, problemAt } = loaded;
  const top = Object.keys(processSchema.fields).filter((key) => !sharedKeys.includes(key) && has(keys, key));
  const own = keys.processes?.get('web') ?? {};
  const web: Declared = {
    name: 'web',
    keys: { ...own, ...Object.fromEntries(top.map((key) => [fieldOf(key), keys[fieldOf(key)]])) },
    pathOf: (key) => (keys.processes === null || top.includes(key.split('.')[0] ?? '') ? key : `processes.web.${key}`),
  };
  const others = [...(keys.processes ?? [])].filter(([name]) => name !== 'web');
  const hasWeb = keys.processes === null || keys.processes.has('web') || top.length > 0;
  const manifest: Manifest = {
    keys,
    processes: [...(hasWeb ? [web] : []), ...others.map(([name, its]) => declared('processes', name, its))],
    jobs: [...(keys.jobs ?? [])].map(([name, its]) => ({ ...declared('jobs', name, its), at: its.at })),
    originOf: (path) => `${manifestFile}:${problemAt(path, '').line}`,
    errorAt: (path, message) => errorOf([problemAt(path, message)]),
  };
  const mistakes = [
    ...top.filter((key) => has(own, key)).map((key): Mistake => [key, 'processes.web has this key too; remove one']),
    ...[...manifest.processes, ...manifest.jobs].flatMap(contradictions),
    ...conflicts(manifest),
  ];
  if (mistakes.length > 0) throw errorOf(mistakes.map(([path, message]) => problemAt(path, message)));
  return manifest;
}

export function errorOf(problems: readonly ConfigProblem[]): ManifestError {
  return new ManifestError(sortProblems(problems).map(formatProblem).join('\n'));
}

function declared(section: string, name: string, keys: Declared['keys']): Declared {
  return { name, keys, pathOf: (key) => `${section}.${name}.${key}` };
}

function fieldOf(key: string): keyof ProcessKeys {
  return key.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase()) as keyof ProcessKeys;
}

export function has(keys: Declared['keys'], key: string): boolean {
  return (keys[fieldOf(key)] ?? null) !== null;
}

/** Between the keys of one program. */
function contradictions({ keys, pathOf }: Declared): readonly Mistake[] {
  const { image, command, volumes, instances, update, port, http, check, cpu, cpuLimit } = keys;
  const rules = [
    [image && command, 'command', 'a command of vagga.yaml has its own container; with image, use run'],
    [volumes?.size && (instances ?? 1) > 1, 'instances', 'a process with volumes has at most one instance'],
    [volumes?.size && update?.order === 'start-first', 'update.order', 'a process with volumes must stop first'],
    [port === 'none' && http?.length, 'http', 'a process with port: none cannot answer requests'],
    [port === 'none' && check && check !== 'none', 'check', 'a process with port: none cannot be checked'],
    [cpu && cpuLimit && cpuLimit < cpu, 'cpu-limit', `less than the ${cpu} cores that cpu reserves`],
  ] as const;
  return rules.filter(([applies]) => applies).map(([, key, message]) => [pathOf(key), message]);
}

/** Between programs. */
function conflicts({ keys, processes, jobs }: Manifest): readonly Mistake[] {
  const mistakes: Mistake[] = [];
  const owners = new Map<string, string>();
  const claim = (what: string, path: string): void => {
    const owner = owners.get(what);
    if (owner === undefined) owners.set(what, path);
    else mistakes.push([path, `${what} is already used by ${owner}`]);
  };
  for (const process of processes) {
    const { name, keys, pathOf } = process;
    claim(`the name ${name}`, `processes.${name}`);
    for (const [point, volume] of keys.volumes ?? []) claim(`the volume ${volume}`, pathOf(`volumes.${point}`));
    for (const route of routesOf(process)) claim(`the address ${routeText(route)}`, pathOf('http'));
  }
  for (const domain of keys.redirects ?? []) claim(`the address ${domain}`, 'redirects');
  for (const { name, keys } of jobs) {
    claim(`the name ${name}`, `jobs.${name}`);
    if (!['run', 'command', 'image', 'config'].some((key) => has(keys, key)))
      mistakes.push([`jobs.${name}`, 'a job needs run or command']);
  }
  return mistakes;
}

export function routesOf({ name, keys }: Declared): NonNullable<ProcessKeys['http']> {
  return keys.http ?? (name === 'web' && keys.port !== 'none' ? [{ path: '/' }] : []);
}
