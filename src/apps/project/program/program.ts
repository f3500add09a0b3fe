// Combines the manifest, a config of the user and the source of a program, in this order of precedence.
import { join } from 'node:path';
import { readRegularFile } from '../../../config/load.ts';
import { isBelow } from '../../../config/paths.ts';
import { signalName, sigterm } from '../../../config/signal.ts';
import { readContainer, type Volume } from '../../../lithos/config/container.ts';
import type { Run } from '../../../vagga/config/common.ts';
import { defaultPath } from '../../../vagga/run/environment.ts';
import type { Program, ReleaseProcess } from '../../model/release.ts';
import { Tree } from '../image/tree.ts';
import { errorOf, routesOf } from '../manifest/manifest.ts';
import { routeText } from '../manifest/values.ts';
import { type Candidate, durationText, sizeText } from '../settings.ts';
import { type Ids, nobody } from '../sources/source.ts';
import { commandLineOf, type ProgramPlace, waitingPrograms } from './command-line.ts';
import { configText, readOwnConfig } from './container-config.ts';
import { writableHome } from './home.ts';
import type { ProgramDraft, ProgramInput } from './input.ts';
import { ownAddresses } from './own-addresses.ts';
import { stoppingOf, usualStopMs } from './stopping.ts';

/** The id of the image is known only after all configs are in it. */
export type Unpacked<T extends Program> = Omit<T, 'image'>;

const defaults = {
  memory: 512 * 1024 ** 2,
  cpu: 0.1,
  port: 8080,
  /** Each connection takes one, so the 1 024 of lithos are too few for a server. */
  openFiles: 16_384,
  watchMs: 10_000,
  readyWithinMs: 60_000,
  drainMs: 30_000,
};

export function addProcess(program: ProgramInput): Unpacked<ReleaseProcess> {
  const input = inputOf(program);
  const { declared, source, settings, own, given, project } = input;
  const { keys } = declared;
  // The exposed port says nothing about another program, or about one that is told another port.
  const isChanged = keys.run || [keys, project.manifest.keys, own].some(({ environ }) => environ?.has('PORT'));
  const exposed = isChanged || own.executable ? null : source.port;
  const ports = [given('port', keys.port), [exposed, source.origin] as const];
  const container = addContainer(input, { port: keys.port ?? exposed ?? 'find', run: null, usesSignal: true });
  const port = settings.pick<ReleaseProcess['port']>('port', ports, 'find', (it) => (it === 'find' ? null : it));
  const routes = settings.pick('http', [given('http', keys.http)], routesOf(declared), (all) =>
    all.length === 0 ? 'none' : all.map(routeText),
  );
  const usualCheck = routes.length > 0 ? '/' : port === 'find' ? 'auto' : port === 'none' ? 'none' : 'tcp';
  const check = settings.pick('check', [given('check', keys.check)], usualCheck, (it) => (it === 'auto' ? null : it));
  const volumes = [...settings.pick('volumes', [given('volumes', keys.volumes)], new Map()).values()];
  const instances = settings.pick('instances', [given('instances', keys.instances)], volumes.length > 0 ? 1 : null);
  const time = (key: string, value: number | null | undefined, fallback: number): number =>
    settings.below('update').pick(key, [given(`update.${key}`, value)], fallback, durationText);
  const usualOrder = volumes.length > 0 ? 'stop-first' : 'start-first';
  const update: ReleaseProcess['update'] = {
    watchMs: time('watch', keys.update?.watch, defaults.watchMs),
    readyWithinMs: time('ready-within', keys.update?.readyWithin, defaults.readyWithinMs),
    drainMs: time('drain', keys.update?.drain, defaults.drainMs),
    order: settings.below('update').pick('order', [given('update.order', keys.update?.order)], usualOrder),
  };
  checkData(input);
  return { ...container, ...(instances === null ? {} : { instances }), port, check, volumes, update };
}

export function addJob(program: ProgramInput): Unpacked<Program> {
  // A job with a program of its own is not the server for which the image names its signal.
  return addContainer(inputOf(program), { port: 'none', run: null, usesSignal: !program.declared.keys.run });
}

/** Null: the image has no program that can wait. */
export function addShell(program: ProgramInput): Unpacked<Program> | null {
  const input = inputOf(program);
  const place = placeOf(input, environOf(input, 'none'));
  const run = waitingPrograms.find((each) => 'words' in commandLineOf(each, place));
  return run === undefined ? null : addContainer(input, { port: 'none', run, usesSignal: false });
}

function inputOf(program: ProgramInput): ProgramDraft {
  const { declared, source, project } = program;
  const file = declared.keys.config ?? source.config;
  const read = (path: string): Uint8Array | string =>
    path.startsWith('/')
      ? (new Tree(source.root).read(path) ?? 'not in the image')
      : readRegularFile(join(project.folder, path));
  const bytes = file === undefined ? new Uint8Array() : read(file);
  if (typeof bytes === 'string') throw project.manifest.errorAt(declared.pathOf('config'), `${file}: ${bytes}`);
  return {
    ...program,
    own: readOwnConfig(file?.replace(/^\//, '') ?? '', bytes),
    given: (key, value) => [value, project.manifest.originOf(declared.pathOf(key))],
  };
}

interface Purpose {
  readonly port: ReleaseProcess['port'];
  /** Replaces the program. */
  readonly run: Run | null;
  /** Whether the stop signal of the source applies. */
  readonly usesSignal: boolean;
}

function addContainer(input: ProgramDraft, { port, run, usesSignal }: Purpose): Unpacked<Program> {
  const { declared, source, tree, settings, own, given } = input;
  const { keys } = declared;
  if (keys.image) settings.pick('image', [given('image', keys.image)], '');
  if (source.command) settings.pick('command', [given('command', keys.command), [source.command, 'vagga.yaml']], '');
  if (own.file) settings.pick('config', [given('config', keys.config), [source.config, source.origin]], '');
  if (keys.files) settings.pick('files', [given('files', keys.files)], []);
  const environ = environOf(input, port);
  const place = placeOf(input, environ);
  const [executable, ...args] = wordsOf(input, run, place);
  const memories = [given('memory', keys.memory), [own.memoryLimit, own.file] as const];
  const memory = settings.pick('memory', memories, defaults.memory, sizeText);
  const cpuLimit = settings.pick('cpu-limit', [given('cpu-limit', keys.cpuLimit), [own.cpuLimit, own.file]], null);
  const cpu = settings.pick('cpu', [given('cpu', keys.cpu)], Math.min(defaults.cpu, cpuLimit ?? defaults.cpu));
  const [uid, gid] = source.user ?? nobody;
  const user: Ids = [own.userId ?? uid, own.groupId ?? gid];
  // Keys with a leading underscore are ignored, so the printed plan is a valid manifest.
  settings.pick(
    '_user',
    [
      [own.userId, own.file],
      [source.user?.[0], source.origin],
    ],
    uid,
  );
  settings.pick(
    '_work-dir',
    [
      [own.workdir, own.file],
      [source.workdir, source.origin],
    ],
    place.workdir,
  );
  tree.makeFolder(place.workdir);
  const volumes = volumesOf(input, user, memory);
  const home = homeOf(input, environ, user, volumes);
  const stopping = stoppingOf(input, usesSignal);
  const config = `/config/${declared.name}.yaml`;
  const values = {
    executable,
    arguments: args,
    environ: Object.fromEntries([...environ, ...home].sort()),
    workdir: place.workdir,
    'user-id': user[0],
    'group-id': user[1],
    'memory-limit': memory,
    'cpu-limit': cpuLimit,
    'cpu-shares': (keys.cpu ? null : own.cpuShares) ?? Math.min(262_144, Math.round(cpu * 1024)),
    'fileno-limit': own.filenoLimit ?? defaults.openFiles,
    'kill-timeout': stopping.withinMs / 1000,
    // Without the usual value, the image of an earlier version keeps its id, and its processes keep running.
    'stop-signal': stopping.signal === sigterm ? undefined : signalName(stopping.signal),
  };
  const text = configText(own, values, volumes);
  const { problems } = readContainer(own.file || config, Buffer.from(text));
  if (problems.length > 0) throw errorOf(problems.map((problem) => ({ ...problem, line: 0 })));
  tree.write(config, text);
  const reaches = settings.pick('reaches', [given('reaches', keys.reaches)], []);
  const labels = settings.below('place').pick('labels', [given('place.labels', keys.place?.labels)], new Map());
  const addresses = ownAddresses(input);
  return {
    ...{ config, memory, cpu, reaches, labels: Object.fromEntries(labels) },
    ...(stopping.withinMs > usualStopMs ? { stopWithinMs: stopping.withinMs } : {}),
    ...(addresses.length > 0 ? { ownAddresses: addresses } : {}),
  };
}

/** The variable HOME, unless `environ` has it. */
function homeOf(
  { source, own, tree, settings }: ProgramDraft,
  environ: ReadonlyMap<string, string>,
  [uid]: Ids,
  volumes: ReadonlyMap<string, Volume>,
): readonly (readonly [name: string, value: string])[] {
  if (environ.has('HOME')) return [];
  // An image for root has its data in the home of root, although the program starts as another user.
  const uids = own.userId === null && source.namedUser !== undefined ? [uid, source.namedUser] : [uid];
  const writable = [...volumes].flatMap(([path, { tag }]) => (tag === 'Readonly' ? [] : path));
  const home = writableHome(tree, uids, writable);
  return [['HOME', settings.below('environ').pick('HOME', [[home, '/etc/passwd of the image']], '/tmp')]];
}

function environOf(input: ProgramDraft, port: ReleaseProcess['port']): ReadonlyMap<string, string> {
  const { declared, source, own, settings, given, project } = input;
  const { manifest } = project;
  const all = new Map<string, readonly [value: string, origin: string]>();
  all.set('PATH', [defaultPath, 'default']);
  if (port === 'find') all.set('PORT', [`${defaults.port}`, 'default']);
  for (const [name, value] of source.environ ?? []) all.set(name, [value, source.origin]);
  for (const [name, value] of own.environ) all.set(name, [value, own.file]);
  if (typeof port === 'number') all.set('PORT', [`${port}`, 'the value of port']);
  for (const [name, value] of manifest.keys.environ ?? []) all.set(name, [value, manifest.originOf(`environ.${name}`)]);
  for (const [name, value] of declared.keys.environ ?? []) all.set(name, [value, given(`environ.${name}`, value)[1]]);
  for (const [name, [value, origin]] of all) {
    refuseSubstitution(input, `environ.${name}`, value);
    settings.below('environ').note(name, value, origin);
  }
  return new Map([...all].map(([name, [value]]) => [name, value] as const).sort());
}

function placeOf({ tree, own, source }: ProgramDraft, environ: ReadonlyMap<string, string>): ProgramPlace {
  const hasFiles = source.kind === 'oci' && tree.find('/work')?.kind === 'folder';
  return {
    tree,
    workdir: own.workdir ?? source.workdir ?? (hasFiles ? '/work' : '/'),
    path: environ.get('PATH'),
    shell: source.shell,
    foreign: [...own.volumes].filter(([, { tag }]) => tag === 'Readonly').map(([path]) => path),
  };
}

function wordsOf(input: ProgramDraft, fixed: Run | null, place: ProgramPlace): readonly string[] {
  const { declared, source, own, settings, given, project } = input;
  const executable = own.executable?.replace(/^(?!\/)/, './');
  const ofConfig: Run | null =
    executable === undefined ? null : { kind: 'words', words: [executable, ...own.arguments] };
  const candidates: Candidate<Run>[] = [
    given('run', fixed ?? declared.keys.run),
    [ofConfig, own.file],
    [source.run, source.origin],
  ];
  const run = settings.pick<Run | null>('run', candidates, null, runText);
  const line =
    run === null ? { problem: `names no program for ${declared.name}; set run or config` } : commandLineOf(run, place);
  if ('problem' in line) {
    const origin = declared.keys.run ? '' : `${ofConfig === null ? source.origin : own.file}: `;
    throw project.manifest.errorAt(declared.pathOf('run'), origin + line.problem);
  }
  const words = [...line.words, ...(run === source.run ? own.arguments : [])];
  for (const word of words) refuseSubstitution(input, 'run', word);
  return words;
}

export function runText(run: Run | null): string | readonly string[] | null {
  return run === null ? null : run.kind === 'words' ? run.words : run.script;
}

function refuseSubstitution({ project, declared }: ProgramDraft, key: string, text: string): void {
  const [variable] = /@\{(?!\s*lithos:)[^}]*\}/.exec(text) ?? [];
  if (variable === undefined) return;
  throw project.manifest.errorAt(
    declared.pathOf(key),
    `lithos reads ${variable} as a variable; move the text to a file or a secret`,
  );
}

function volumesOf(
  { declared, source, tree, own }: ProgramDraft,
  [user, group]: Ids,
  memory: number,
): ReadonlyMap<string, Volume> {
  const volumes = new Map<string, Volume>();
  for (const [path, volume] of own.volumes) {
    if (volume.tag !== 'Persistent') volumes.set(tree.find(path) ? tree.resolve(path) : tree.makeFolder(path), volume);
  }
  for (const [path, name] of declared.keys.volumes ?? []) {
    const value = { path: `/volumes/${name}`, mkdir: true, mode: 0o700, user, group };
    volumes.set(tree.makeFolder(path), { tag: 'Persistent', value });
  }
  for (const path of ['/tmp', '/var/tmp', ...(source.data ?? []), ...(source.scratch ?? [])]) {
    const real = tree.resolve(path);
    // A new file system has no mount points in it.
    if ([...volumes.keys(), '/dev'].some((other) => overlap(real, other)) || tree.find(real)?.kind === 'file') continue;
    volumes.set(tree.makeFolder(real), { tag: 'Tmpfs', value: { size: memory, mode: 0o1777 } });
  }
  return volumes;
}

function overlap(a: string, b: string): boolean {
  return isBelow(a, b) || isBelow(b, a);
}

/** Looks for data that has no volume. */
function checkData({ declared, source, tree, own, project, warn }: ProgramDraft): void {
  const mounted = [...(declared.keys.volumes?.keys() ?? [])].map((path) => tree.resolve(path));
  const isLost = (path: string): boolean => !mounted.some((other) => overlap(tree.resolve(path), other));
  for (const [path, { tag }] of own.volumes) {
    if (tag !== 'Persistent' || !isLost(path)) continue;
    throw project.manifest.errorAt(
      declared.pathOf('volumes'),
      `${own.file} has a persistent volume; add volumes: {${path}: NAME}`,
    );
  }
  for (const path of source.data?.filter(isLost) ?? [])
    warn(`${declared.name} loses the content of ${path} at each restart. To keep it, add volumes: {${path}: NAME}.`);
}
