// The manifest of a stage: that of production, without what could affect production, and with the keys of `stages`.
import { camel } from '../../../config/record.ts';
import type { ReleaseRoute } from '../../model/release.ts';
import { ManifestError } from '../failure.ts';
import type { Project } from '../locate.ts';
import { webKeys } from '../manifest/assemble.ts';
import { namesOf } from '../manifest/declaration.ts';
import { valueAt } from '../manifest/defaults.ts';
import { appKeys, type ManifestKeys } from '../manifest/keys.ts';
import { type Declared, has, isPathOf, type Manifest, only, routesOf, withoutVariables } from '../manifest/manifest.ts';
import { merged } from '../manifest/merge.ts';
import { publishedText } from '../manifest/publish.ts';
import { type Mistake, mistakesOf } from '../manifest/rules.ts';
import { imageKeys, sameImages } from '../manifest/stages-key.ts';
import { routeText } from '../manifest/values.ts';
import { anyStage, matchingKeys } from './select.ts';

type Stage = NonNullable<ReturnType<NonNullable<ManifestKeys['stages']>['get']>>;
type Job = Manifest['jobs'][number];

/** `name` is that of a stage, or a key of `stages`. Throws a ManifestError. */
export function stagedProject(project: Project, name: string): Project {
  const { manifest: base } = project;
  const stages = base.keys.stages ?? new Map<string, Stage>();
  const main = project.compose ? base.processes[0]?.name : 'web';
  const layers = matchingKeys(stages.keys(), name).map((key) => [`stages.${key}`, stages.get(key) as Stage] as const);
  const mistakes: Mistake[] = [];
  let overridden = withoutReach(base);
  for (const [path, stage] of layers) overridden = withStage(overridden, path, stage, main, mistakes);
  const manifest = withOwnAddresses(overridden);
  mistakes.push(...takenFromProduction(base, manifest), ...mistakesOf(manifest));
  if (mistakes.length > 0)
    throw new ManifestError(mistakes.map(([path, text]) => manifest.errorAt(path, text).message).join('\n'));
  const idleJobs = base.jobs.map((job) => job.name).filter((job) => !layers.some(([, { jobs }]) => jobs?.has(job)));
  const key = matchingKeys(stages.keys(), name).at(-1) ?? anyStage;
  const isPublic = layers.findLast(([, { login }]) => login !== null)?.[1].login === 'off';
  const dataFrom = layers.findLast(([, each]) => each.dataFrom !== null)?.[1].dataFrom ?? null;
  const notes = notesOf(base, manifest, idleJobs);
  return { ...project, manifest, stage: { key, idleJobs, isPublic, dataFrom, notes } };
}

function isOfStage(path: string): boolean {
  return path.startsWith('stages.');
}

/** Production's certificate is not valid for the domain of a stage. A stage has `durability` only if it asks for it. */
function withoutReach(manifest: Manifest): Manifest {
  const isolated = <T extends Declared>(each: T): T => ({
    ...each,
    keys: {
      ...each.keys,
      // An empty list keeps a program from inheriting the entries of the stage.
      reaches: each.keys.reaches?.length === 0 ? [] : null,
      ...(each.keys.publish && { publish: null }),
      ...(each.keys.durability && { durability: null }),
    },
  });
  const { keys, processes, jobs } = manifest;
  const databases =
    keys.databases && new Map([...keys.databases].map(([name, each]) => [name, { ...each, durability: null }]));
  return {
    ...manifest,
    keys: {
      ...keys,
      databases,
      sites: null,
      standby: null,
      redirects: null,
      tls: keys.tls === 'own' ? null : keys.tls,
    },
    processes: processes.map(isolated),
    jobs: jobs.map(isolated),
  };
}

function withKeys<T extends Declared>(program: T, keys: Declared['keys'], path: string): T {
  const names = Object.keys(keys).filter((name) => keys[name as keyof typeof keys] != null);
  const isGiven = (key: string): boolean =>
    valueAt(keys, key) != null ||
    (names.includes(camel(key.split('.')[0] ?? '')) && valueAt(program.keys, key) == null);
  // `run` and `args` exclude each other.
  const kept = keys.run || keys.args ? { ...program.keys, run: null, args: null } : program.keys;
  return {
    ...program,
    keys: merged(kept, keys) as Declared['keys'],
    ...(program.sealed && { sealed: withoutVariables(program.sealed, keys.environ) }),
    pathOf: (key) => (isGiven(key) ? `${path}.${key}` : program.pathOf(key)),
  };
}

/** A variable of the stage must win, because production's value may be the address of its database. */
function withoutEnviron<T extends Declared>(program: T, given: Stage['environ']): T {
  const { keys, sealed } = program;
  const environ = keys.environ && new Map([...keys.environ].filter(([name]) => !given?.has(name)));
  return {
    ...program,
    keys: { ...keys, ...(environ && { environ }) },
    ...(sealed && { sealed: withoutVariables(sealed, given) }),
  };
}

/** `main` gets the keys of a process that stand at the top level of the stage. */
function withStage(
  below: Manifest,
  path: string,
  stage: Stage,
  main: string | undefined,
  mistakes: Mistake[],
): Manifest {
  function programs<T extends Declared>(
    section: 'processes' | 'jobs',
    all: readonly T[],
    added: (declared: Declared) => T,
  ): readonly T[] {
    const byName = new Map(all.map((each) => [each.name, withoutEnviron(each, stage.environ)]));
    for (const [name, keys] of stage[section] ?? []) {
      const [at, known] = [`${path}.${section}.${name}`, byName.get(name)];
      for (const key of known ? imageKeys : []) if (has(keys, key)) mistakes.push([`${at}.${key}`, sameImages]);
      const isComplete = (['image', 'build', 'command', 'run', 'args', 'config'] as const).some((key) =>
        has(keys, key),
      );
      if (known === undefined && !(isComplete && (section === 'processes' || valueAt(keys, 'at')))) {
        const needs = section === 'jobs' ? 'job needs at and run' : 'process needs image, build or run';
        mistakes.push([at, `the app has only ${[...byName.keys()].join(', ') || `no ${section}`}; a further ${needs}`]);
      } else byName.set(name, withKeys(known ?? added({ name, keys: {}, pathOf: (key) => `${at}.${key}` }), keys, at));
    }
    return [...byName.values()];
  }
  const top = webKeys.filter((key) => has(stage as Declared['keys'], key));
  if (top[0] !== undefined && !below.processes.some(({ name }) => name === main))
    mistakes.push([`${path}.${top[0]}`, 'the app has no process web; move this key below processes']);
  const processes = programs('processes', below.processes, (each) => each).map((each) =>
    each.name === main ? withKeys(each, only(stage as Declared['keys'], top), path) : each,
  );
  const jobs = programs('jobs', below.jobs, (each): Job => ({ ...each, at: '' })).map((job) => ({
    ...job,
    at: stage.jobs?.get(job.name)?.at ?? job.at,
  }));
  const names = namesOf(appKeys).filter((name) => !['processes', 'jobs', 'compose'].includes(name));
  const given = Object.fromEntries(names.map((name) => [camel(name), valueAt(stage, name) ?? null]));
  const located = (key: string): string =>
    isPathOf(key, names as never) && valueAt(stage, key) != null ? `${path}.${key}` : key;
  return {
    keys: merged(below.keys, given) as ManifestKeys,
    processes,
    jobs,
    originOf: (key) => below.originOf(located(key)),
    errorAt: (key, message) => below.errorAt(located(key), message),
  };
}

/** The paths of production's domains move to the default domain of the stage. The first process to name one gets it. */
function withOwnAddresses(manifest: Manifest): Manifest {
  const isForeign = (process: Declared, { domain }: ReleaseRoute): boolean =>
    domain !== undefined && !isOfStage(process.pathOf('http'));
  const taken = new Set(
    manifest.processes.flatMap((each) =>
      routesOf(each).flatMap((route) => (isForeign(each, route) ? [] : routeText(route))),
    ),
  );
  const processes = manifest.processes.map((process) => {
    const http = process.keys.http?.flatMap((route): readonly ReleaseRoute[] => {
      if (!isForeign(process, route)) return [route];
      if (taken.has(route.path)) return [];
      taken.add(route.path);
      return [{ path: route.path }];
    });
    return http === undefined ? process : { ...process, keys: { ...process.keys, http } };
  });
  return { ...manifest, processes };
}

function takenFromProduction(base: Manifest, { keys, processes }: Manifest): readonly Mistake[] {
  const domains = [
    ...base.processes.flatMap((each) => routesOf(each).flatMap(({ domain }) => domain ?? [])),
    ...(base.keys.redirects ?? []),
  ];
  const ports = base.processes.flatMap((each) => each.keys.publish ?? []);
  const ofDomain = (path: string, domain: string | undefined): readonly Mistake[] =>
    domain !== undefined && domains.includes(domain)
      ? [[path, `${domain} belongs to production; choose another domain for the stage`]]
      : [];
  return [
    ...(keys.redirects ?? []).flatMap((domain) => ofDomain('redirects', domain)),
    ...processes.flatMap(({ keys: { http, publish }, pathOf }) => [
      ...(http ?? []).flatMap(({ domain }) => ofDomain(pathOf('http'), domain)),
      ...(publish ?? [])
        .filter((own) => ports.some(({ port, protocol }) => port === own.port && protocol === own.protocol))
        .map((own): Mistake => [pathOf('publish'), `the port ${own.port} belongs to production; choose another one`]),
    ]),
  ];
}

function notesOf(base: Manifest, stage: Manifest, idleJobs: readonly string[]): readonly string[] {
  const staged = [...stage.processes, ...stage.jobs];
  const lacks = [...base.processes, ...base.jobs].flatMap(({ name, keys }) => {
    const own = staged.find((each) => each.name === name);
    if (own === undefined || idleJobs.includes(name)) return [];
    const hasNoAddress = keys.http?.length && own.keys.http?.length === 0 && !isOfStage(own.pathOf('http'));
    return [
      ...(hasNoAddress ? [`an address for ${name} (http)`] : []),
      ...(own.keys.publish ? [] : (keys.publish ?? [])).map((each) => `the port ${publishedText(each)} (publish)`),
      ...(own.keys.reaches ? [] : (keys.reaches ?? [])).map((each) => `access of ${name} to ${each} (reaches)`),
    ];
  });
  const all = [...lacks, ...idleJobs.map((name) => `the job ${name} (jobs)`)];
  return all.length === 0 ? [] : [`The stage lacks ${all.join(', ')}. To change that, set these keys below "stages".`];
}
