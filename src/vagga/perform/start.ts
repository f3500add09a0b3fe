import { dirname, join } from 'node:path';
import { VaggaRefusal } from '../base/refusal.ts';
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
  /** Replaces the project at /work. */
  readonly copy?: string;
}

export interface BuiltContainer {
  readonly name: string;
  /** Folder of its build. */
  readonly built: string;
  readonly container: Container;
}

/** The parts of a start that do not come from the container, the settings or the command-line options. */
export interface Launch extends Pick<Start, 'words' | 'path'> {
  /** `environ` overrides the container's variables. `volumes` includes the container's volumes. */
  readonly command: CommandKeys;
  readonly fromFile: ReadonlyMap<string, string>;
  /** Persistent volumes that it fills. */
  readonly initialising: ReadonlySet<string>;
}

/** Returns the container to run in, and builds it if necessary. Throws a VaggaRefusal. */
export async function builtContainer({ place, containers }: StartPlace, name: string): Promise<BuiltContainer> {
  const built = await containers.ready(name);
  return { name, built, container: namedContainer(place.project, name) };
}

/** The variables of the base image, overridden by those of `environ-file`. Throws a VaggaRefusal. */
export function fileVariables(
  project: string,
  { built, container }: Pick<BuiltContainer, 'built' | 'container'>,
): ReadonlyMap<string, string> {
  const ofImage = imageVariables(built);
  if (container.environFile === null) return ofImage;
  const read = readEnvironFile(built, project, container.environFile);
  if ('problem' in read) throw new VaggaRefusal('config', read.problem);
  return new Map([...ofImage, ...read.value]);
}

export function startOf(
  { place, containers, options, cwd: caller, copy }: StartPlace,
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
      project: copy ?? project.root,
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
