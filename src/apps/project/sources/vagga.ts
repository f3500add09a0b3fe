import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fromBytes } from '../../../base/byte-text.ts';
import { suggestion } from '../../../config/suggest.ts';
import { hasAddon } from '../../../native/load.ts';
import { VaggaRefusal } from '../../../vagga/base/refusal.ts';
import { projectWritesOf } from '../../../vagga/build/project-writes.ts';
import { containersOf } from '../../../vagga/build/ready.ts';
import type { Containers, Workplace } from '../../../vagga/build/workplace.ts';
import { findCommand } from '../../../vagga/command-line/find-command.ts';
import { namedContainer, refuseMistakes } from '../../../vagga/config/named-container.ts';
import type { Project } from '../../../vagga/config/project.ts';
import { load, ownerProblem, workplaceOf } from '../../../vagga/open-project.ts';
import type { RunsInContainer } from '../../../vagga/perform/container-command.ts';
import { fileVariables } from '../../../vagga/perform/start.ts';
import { runAsNamespaceRoot } from '../../../vagga/run/namespace-root.ts';
import type { IdMaps } from '../../../vagga/run/own-id-maps.ts';
import { workFolder } from '../../../vagga/run/words.ts';
import { ManifestError } from '../failure.ts';
import { readFolder } from '../image/read-folder.ts';
import type { Items } from '../image/tree.ts';
import type { Declared, Manifest } from '../manifest/manifest.ts';
import { clusterBuilderAdvice } from './local-build.ts';
import { scriptReads } from './script-reads.ts';
import type { BuildContext, Source } from './source.ts';
import { projectView, staleSteps } from './vagga-stale.ts';

type Chosen = Partial<RunsInContainer> & { readonly container: string; readonly name?: string };

interface OpenContainers {
  readonly place: Workplace;
  readonly containers: Containers;
  /** Warns of steps of a built container whose result may be stale. Returns the paths that they have written. */
  warnOfSteps(container: string): readonly string[];
}

export function openContainers(context: BuildContext): OpenContainers {
  const { folder } = context.project;
  if (!hasAddon('container'))
    throw new Error(
      `vagga.yaml needs Linux and the addons of Stellwerk; deploy from Linux, or use a Dockerfile with --builder docker\n${clusterBuilderAdvice}`,
    );
  const loaded = load(folder);
  if (typeof loaded === 'number') throw new ManifestError('vagga.yaml cannot be used');
  if (ownerProblem(folder, false) !== null) throw new Error(`run this command as the owner of ${folder}`);
  const { project, settings } = loaded;
  const place = workplaceOf(project, settings);
  const containers = containersOf(place, { force: false, build: true, versionCheck: true, imageDownload: true });
  const warnOfSteps = (name: string): readonly string[] => {
    const written: string[] = [];
    const writesOf = (container: string) => {
      const root = containers.roots().get(container);
      const writes = root === undefined ? [] : projectWritesOf(dirname(root));
      written.push(...writes.flatMap(({ paths }) => paths));
      return writes;
    };
    for (const text of staleSteps(name, { containers: project.containers, project: projectView(folder), writesOf }))
      context.warn(text);
    return written;
  };
  return { place, containers, warnOfSteps };
}

export function withManifestErrors<T>(work: Promise<T>): Promise<T> {
  return work.catch((error: Error) => {
    throw error instanceof VaggaRefusal && error.code === 'config' ? new ManifestError(error.message) : error;
  });
}

/** Returns a function that builds the container of a program. */
export function openVagga(context: BuildContext): (program: Declared) => Promise<Source> {
  const { folder, manifest } = context.project;
  const { place, containers, warnOfSteps } = openContainers(context);
  const { project } = place;
  const roots = new Map<string, Promise<Items>>();
  const sourceOf = async (program: Declared): Promise<Source> => {
    const command = chooseCommand(project, manifest, program);
    const container = namedContainer(project, command.container);
    const built = await containers.ready(command.container);
    const root = roots.get(built) ?? readRoot(context, built, containers.mapsOf(command.container));
    roots.set(built, root);
    const volumes = [...new Map([...container.volumes, ...(command.volumes ?? [])])];
    const mounted = (...tags: readonly string[]): readonly string[] =>
      volumes.filter(([, { tag }]) => tags.includes(tag)).map(([path]) => path);
    const title = `container ${command.container} of vagga.yaml`;
    const origin = command.name === undefined ? title : `command ${command.name} of vagga.yaml`;
    for (const path of mounted('BindRW', 'BindRO', 'Container', 'Snapshot', 'VaggaBin'))
      context.warn(`The volume ${path} of ${origin} is not mounted in the cluster.`);
    const skipped = command.prerequisites?.filter((each) => each !== manifest.keys.buildCommand) ?? [];
    if (skipped.length > 0) {
      const advice = 'To run one for each release, name it as "build-command" in stellwerk.yaml.';
      context.warn(`The prerequisites of ${origin} are not run: ${skipped.join(', ')}. ${advice}`);
    }
    if (existsSync(join(built, 'pip3-freeze.txt')) && lacksCertificates(await root)) {
      const advice = `Build it again:  vagga _build --force ${command.container}`;
      context.warn(`Python in ${title} has no CA certificates, so it cannot verify any server. ${advice}`);
    }
    const workdir = workFolder(command.workDir ?? null, folder, folder);
    const run = program.keys.run ?? command.run;
    const script = run?.kind === 'shell' ? run.script : (run?.words.join(' ') ?? '');
    const uses = [...warnOfSteps(command.container), ...scriptReads(script, workdir, projectView(folder))];
    return {
      ...{ kind: 'vagga', title, origin, root: await root, shell: container.defaultShell },
      ...(command.name === undefined || command.run === undefined ? {} : { command: command.name, run: command.run }),
      environ: new Map([
        ...fileVariables(folder, { built, container }),
        ...container.environ,
        ...(command.environ ?? []),
      ]),
      workdir,
      uses,
      user: [command.userId ?? 0, command.groupId ?? 0],
      scratch: ['/run', ...mounted('Tmpfs', 'CacheDir')],
      data: mounted('Persistent'),
    };
  };
  return (program) => withManifestErrors(sourceOf(program));
}

/** True for a container of Debian or Ubuntu that has packages of pip, but no CA certificates. */
function lacksCertificates(root: Items): boolean {
  return (
    root.some(([path]) => /^\/usr\/local\/lib\/python[\d.]+\/dist-packages\/./.test(path)) &&
    !root.some(([path]) => path === '/etc/ssl/certs/ca-certificates.crt')
  );
}

/** Children of a !Supervise are called COMMAND/CHILD. */
function chooseCommand(project: Project, manifest: Manifest, { name, keys, pathOf }: Declared): Chosen {
  const all = [...project.commands].flatMap(([own, { tag, value }]): readonly (Chosen & { name: string })[] => {
    if (own === manifest.keys.buildCommand && own !== keys.command) return [];
    if (tag === 'Command') return [{ ...value, name: own }];
    return tag === 'Supervise'
      ? [...value.children].map(([child, its]) => ({ ...its.value, name: `${own}/${child}` }))
      : [];
  });
  const word = keys.command ?? 'run';
  refuseMistakes(project.mistakes.get(`commands.${word.split('/')[0]}`));
  const wanted = findCommand(project, word)?.name ?? word;
  const named = all.find((each) => each.name === wanted || each.name === `${wanted}/${name}`);
  if (named !== undefined) return named;
  if (!keys.command) {
    // A command with a mistake is not in the list, so the only one left may be the wrong one.
    refuseMistakes([...project.mistakes].find(([entry]) => entry.startsWith('commands.'))?.[1]);
    const [only, second] = all.filter((each) => !each.name.includes('/'));
    if (only !== undefined && second === undefined && !project.commands.has(wanted)) return only;
    const [container, other] = project.containers.keys();
    if (keys.run && container !== undefined && other === undefined) return { container };
  }
  const names = all.map((each) => each.name);
  const advice =
    names.length === 0 ? '; add one' : suggestion(word, names) || `; set command to one of ${names.join(', ')}`;
  throw manifest.errorAt(pathOf('command'), `vagga.yaml has no !Command "${word}"${advice}`);
}

/** A build never changes, so it is read once. */
function readRoot({ cache, tell }: BuildContext, built: string, maps: IdMaps): Promise<Items> {
  const { ino, ctimeMs } = statSync(join(built, 'uid_map'), { throwIfNoEntry: false }) ?? statSync(built);
  return cache.once(`vagga ${built} ${ino} ${ctimeMs}`, tell, async (copies) => {
    const root = join(built, 'root');
    const denied: string[] = [];
    const items = readFolder(root, { keepsTimes: true, onDenied: (path) => denied.push(`.${fromBytes(path)}`) });
    if (denied.length === 0) return items;
    // Private files of the container's other users can only be read in its user namespace.
    const script = 'cd "$1" && shift && cp -R --parents --preserve=timestamps -t "$0" "$@" && chmod -R u+rwX "$0"';
    const end = await runAsNamespaceRoot(maps, ['sh', '-c', script, copies, root, ...denied]);
    if (!('kind' in end) || end.exitCode !== 0) throw new Error(`cannot read ${denied.join(', ')} in ${root}`);
    return [...items, ...readFolder(copies, { keepsTimes: true })];
  });
}
