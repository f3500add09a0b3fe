/**
 * Runs a command in a built container. perform/start.ts prepares the input.
 *
 * The exit code is the command's own, or 128 + signal. It is 124, with a message, if the container cannot be set up or
 * lacks the program. It is 121 if an id is not mapped. Signals and job control work as for a direct child of the shell.
 */
import { existsSync, lstatSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFile } from '../../base/text-file.ts';
import {
  type ContainerSpec,
  containerAddon,
  type IdMapping,
  isFailure,
  type NativeFailure,
} from '../../native/container.ts';
import { noteInput } from '../base/noted-inputs.ts';
import type { ContainerCommand, SocketAddress } from '../config/command.ts';
import type { Container } from '../config/container.ts';
import { projectPath } from '../config/project-file.ts';
import { type EnvironmentLayers, parseEnvironFile } from './environment.ts';
import { outsideId } from './id-map.ts';
import { planMounts, type VolumePlaces } from './mounts.ts';
import { removeAsNamespaceRoot } from './namespace-root.ts';
import type { IdMaps } from './own-id-maps.ts';
import { plainSpec, runAtTerminal, runQuietly } from './process.ts';
import { inNetwork, type SharedNetwork } from './shared-network.ts';
import { programCandidates } from './words.ts';
import { writableRoot } from './writable.ts';

/** Keys of a command that its start depends on. */
export type CommandKeys = Pick<
  ContainerCommand,
  | ('workDir' | 'environ' | 'volumes' | 'userId' | 'groupId' | 'supplementaryGids' | 'externalUserId')
  | ('isolateNetwork' | 'writeMode' | 'passTcpSocket')
>;

/** Everything needed to start a command in a container. */
export interface Start {
  /** Folder of the build, `.roots/NAME.HASH8`: it has `root/`. */
  readonly built: string;
  readonly container: Container;
  /** `volumes` includes the container's volumes. */
  readonly command: CommandKeys;
  readonly words: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The layers from which `env` was computed. */
  readonly environment: EnvironmentLayers;
  /** The search path for the program; default: PATH of `env`. */
  readonly path?: string;
  /** An absolute path in the container. */
  readonly cwd: string;
  /** The maps that the container was built with. */
  readonly maps: IdMaps;
  readonly places: VolumePlaces;
  /** The source of the name resolution mounts; default: the host's files in /etc. */
  readonly resolverSource?: string;
  readonly hostsSource?: string;
  /** The storage folder, which contains `.transient`. */
  readonly storage: string;
  readonly tell: (message: string) => void;
}

export interface RunOptions {
  /** The network to use instead of the host's. */
  readonly network?: SharedNetwork | null;
  /** Called when the program has started. */
  readonly onStart?: ((spec: ContainerSpec) => void) | null;
  /** The program gets no input and no terminal, and its stdout goes to stderr. */
  readonly isUnattended?: boolean;
}

const setUpFailed = 124;
const idsFailed = 121;
/** The socket's descriptor number in the program. */
export const socketFd = 3;
const backlog = 128;

/** A command that is ready to start. */
export interface PreparedCommand {
  readonly spec: ContainerSpec;
  /** Describes a failure to start. */
  readonly problem: (failure: NativeFailure) => string;
  /** Releases the command's resources. Call it after the command has ended. */
  readonly release: () => Promise<void>;
}

export async function runCommand(
  start: Start,
  { network = null, onStart, isUnattended }: RunOptions = {},
): Promise<number> {
  const { tell } = start;
  const prepared = await prepareCommand(start);
  if ('exitCode' in prepared) return told(tell, prepared.problem, prepared.exitCode);
  try {
    const spec = network === null ? prepared.spec : inNetwork(prepared.spec, network);
    if ('problem' in spec) return told(tell, spec.problem, setUpFailed);
    const end = await (isUnattended
      ? runQuietly({ ...spec, stdio: [-1, 2, 2] })
      : runAtTerminal(spec, () => onStart?.(spec)));
    return 'kind' in end ? end.exitCode : told(tell, prepared.problem(end), setUpFailed);
  } finally {
    await prepared.release();
  }
}

export async function prepareCommand(
  start: Start,
): Promise<PreparedCommand | { readonly problem: string; readonly exitCode: number }> {
  const { built, container, command, maps, places, resolverSource, hostsSource, tell } = start;
  const image = join(built, 'root');
  const ids = commandMaps(maps, command);
  if ('problem' in ids) return { problem: ids.problem, exitCode: idsFailed };
  const plan = planMounts({
    root: image,
    volumes: command.volumes,
    resolvConf: container.resolvConfPath,
    hostsFile: container.hostsFilePath,
    ...(resolverSource === undefined ? {} : { resolverSource }),
    ...(hostsSource === undefined ? {} : { hostsSource }),
    unmaskedProc: process.geteuid?.() !== 0,
    places,
    exists: (path) => {
      noteInput(path.startsWith(image) ? 'entry' : 'exists', path);
      return existsSync(path) && (!path.startsWith(image) || !lstatSync(path).isSymbolicLink());
    },
  });
  if (plan.kind === 'problem') return { problem: plan.problem, exitCode: setUpFailed };
  for (const { path } of plan.folders) mkdirSync(path, { recursive: true });

  const socket = command.passTcpSocket === null ? null : listen(command.passTcpSocket);
  if (socket !== null && isFailure(socket)) return { problem: socket.message, exitCode: idsFailed };
  const transient = command.writeMode === 'read-only' ? null : transientName(start);
  const release = async (): Promise<void> => {
    if (socket !== null) containerAddon().closeFd(socket);
    if (transient !== null) {
      const failed = await removeAsNamespaceRoot(maps, [transient]);
      if (failed !== null) tell(failed);
    }
  };
  const root = transient === null ? { root: image } : await writableRoot(image, transient, maps, ids);
  if ('problem' in root) {
    await release();
    return { problem: root.problem, exitCode: setUpFailed };
  }
  const [program = ''] = start.words;
  return {
    spec: plainSpec({
      argv: start.words,
      programs: programCandidates(program, start.path ?? start.env.PATH),
      env: start.env,
      cwd: start.cwd,
      ...root,
      namespaces: {
        user: true,
        mount: true,
        pid: true,
        ipc: true,
        uts: false,
        cgroup: false,
        net: command.isolateNetwork,
      },
      ...ids,
      uid: command.userId,
      gid: command.groupId,
      supplementaryGroups: command.supplementaryGids,
      umask: process.umask(),
      mounts: plan.mounts,
      ...(socket === null ? {} : { passedFds: [{ from: socket, to: socketFd }] }),
    }),
    problem: (failure) => wordFailure(failure, program),
    release,
  };
}

/** Reads `environ-file` from the image or /work. A missing file or an invalid line is a problem (exit code 126). */
export function readEnvironFile(built: string, project: string, path: string): ReturnType<typeof parseEnvironFile> {
  const ofProject = projectPath(path);
  const file = ofProject === null ? join(built, 'root', path) : join(project, ofProject);
  noteInput('file', file);
  try {
    return parseEnvironFile(readTextFile(file), path);
  } catch (error) {
    const where = ofProject === null ? 'not in the container' : `there is no ${file}`;
    return { problem: `${path}: ${(error as NodeJS.ErrnoException).code === 'ENOENT' ? where : error}` };
  }
}

/**
 * With an external user id, the command's only id maps to that id of the container. This has the effect of a nested
 * user namespace without creating one.
 */
export function commandMaps(
  maps: IdMaps,
  {
    userId,
    groupId,
    supplementaryGids,
    externalUserId,
  }: Pick<CommandKeys, 'userId' | 'groupId' | 'supplementaryGids' | 'externalUserId'>,
): IdMaps | { readonly problem: string } {
  const missing = [groupId, ...supplementaryGids].find((gid) => outsideId(maps.gidMap, gid) === undefined);
  if (missing !== undefined) return { problem: `group id ${missing} is not mapped in the container` };
  const inside = externalUserId ?? userId;
  const outside = outsideId(maps.uidMap, inside);
  if (outside === undefined) return { problem: `user id ${inside} is not mapped in the container` };
  if (externalUserId === null) return maps;
  const uidMap: readonly IdMapping[] = [{ inside: userId, outside, count: 1 }];
  return { uidMap, gidMap: maps.gidMap };
}

/** Must be called before any process that inherits the socket starts. */
export function listen({ host, port }: SocketAddress): number | NativeFailure {
  return containerAddon().listen({ host, port, backlog, reuseAddr: true, reusePort: false, nonBlock: false });
}

/** Several children of one !Supervise may have copies of one container at a time. */
function transientName({ storage, built }: Start): string {
  const name = (count: number): string =>
    join(
      storage,
      '.transient',
      `${built.slice(built.lastIndexOf('/') + 1)}${count === 0 ? '' : `-${count}`}.${process.pid}`,
    );
  let count = 0;
  while (existsSync(name(count))) count += 1;
  return name(count);
}

function wordFailure(failure: NativeFailure, program: string): string {
  if (failure.step === 'execute' && failure.code === 'ENOENT') return `${program}: no such program in the container`;
  return failure.message;
}

function told(tell: Start['tell'], message: string, exitCode: number): number {
  tell(message);
  return exitCode;
}
