import { dirname, join } from 'node:path';
import { Refusal } from '../base/refusal.ts';
import { imageVariables } from '../build/oci/image-environment.ts';
import type { Containers, Workplace } from '../build/workplace.ts';
import type { GlobalOptions } from '../command-line/global-options.ts';
import type { Container } from '../config/container.ts';
import { namedContainer } from '../config/named-container.ts';
import { type CommandKeys, readEnvironFile, type Start } from '../run/command.ts';
import { commandEnvironment, type EnvironmentLayers } from '../run/environment.ts';
import { workFolder } from '../run/words.ts';

export interface StartPlace {
  readonly place: Workplace;
  readonly containers: Containers;
  readonly options: GlobalOptions;
  /** The caller's folder. */
  readonly cwd: string;
}

export interface BuiltContainer {
  readonly name: string;
  /** Folder of its build. */
  readonly built: string;
  readonly container: Container;
}

/** What runs, where its container, the settings and the options of the command line leave it open. */
export interface Launch extends Pick<Start, 'words' | 'path'> {
  /** `environ` comes over the variables of the container, `volumes` has those of the container too. */
  readonly command: CommandKeys;
  readonly fromFile: ReadonlyMap<string, string>;
  /** Persistent volumes that it fills. */
  readonly initialising: ReadonlySet<string>;
}

/** The container that is to be run in, built where need be. Throws a Refusal. */
export async function builtContainer({ place, containers }: StartPlace, name: string): Promise<BuiltContainer> {
  const built = await containers.ready(name);
  return { name, built, container: namedContainer(place.project, name) };
}

/** Variables of the image that it stands on, and over them those of its `environ-file`. Throws a Refusal. */
export function fileVariables(
  project: string,
  { built, container }: Pick<BuiltContainer, 'built' | 'container'>,
): ReadonlyMap<string, string> {
  const ofImage = imageVariables(built);
  if (container.environFile === null) return ofImage;
  const read = readEnvironFile(built, project, container.environFile);
  if ('problem' in read) throw new Refusal('config', read.problem);
  return new Map([...ofImage, ...read.value]);
}

export function startOf(
  { place, containers, options, cwd: caller }: StartPlace,
  { name, built, container }: BuiltContainer,
  { command, fromFile, initialising, ...program }: Launch,
): Start {
  const { project, settings, store, tell } = place;
  const environment: EnvironmentLayers = {
    caller: process.env,
    proxies: settings.proxyEnvVars,
    environFile: fromFile,
    container: container.environ,
    command: command.environ,
    propagate: settings.propagateEnviron,
    settings: settings.environ,
    use: options.useEnv,
    set: options.environ,
  };
  const env = commandEnvironment(environment);
  const cwd = workFolder(command.workDir, project.root, caller);
  place.debug?.(() => `runs in ${built}, ${cwd}: ${JSON.stringify(program.words)}`);
  if (process.env.VAGGA_DEBUG_CMDENV) {
    for (const [key, value] of Object.entries(env)) tell(`${program.words[0]}: ${key}=${value}`);
  }
  return {
    ...program,
    built,
    container,
    env,
    environment,
    cwd,
    tell,
    command: { ...command, isolateNetwork: command.isolateNetwork || options.isolateNetwork },
    maps: containers.mapsOf(name),
    places: {
      project: project.root,
      externalVolumes: settings.externalVolumes,
      cache: store.cache,
      volumes: join(store.storage, '.volumes'),
      programs: dirname(process.execPath),
      roots: containers.roots(),
      initialising,
    },
    storage: store.storage,
  };
}
