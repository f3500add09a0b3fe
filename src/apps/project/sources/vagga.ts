import { statSync } from 'node:fs';
import { join } from 'node:path';
import { fromBytes } from '../../../base/byte-text.ts';
import { suggestion } from '../../../config/suggest.ts';
import { Refusal } from '../../../vagga/base/refusal.ts';
import { containersOf } from '../../../vagga/build/ready.ts';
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
import type { BuildContext, Source } from './source.ts';

type Chosen = Partial<RunsInContainer> & { readonly container: string; readonly name?: string };

/** Returns a function that builds the container of a program. */
export function openVagga(context: BuildContext): (program: Declared) => Promise<Source> {
  const { folder, manifest } = context.project;
  const loaded = load(folder);
  if (typeof loaded === 'number') throw new ManifestError('vagga.yaml cannot be used');
  if (ownerProblem(folder, false) !== null) throw new Error(`run this command as the owner of ${folder}`);
  const { project, settings } = loaded;
  const containers = containersOf(workplaceOf(project, settings), { force: false, build: true, versionCheck: true });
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
    if (command.prerequisites?.length)
      context.warn(`The prerequisites of ${origin} are not run: ${command.prerequisites.join(', ')}.`);
    return {
      ...{ kind: 'vagga', title, origin, root: await root, shell: container.defaultShell },
      ...(command.name === undefined || command.run === undefined ? {} : { command: command.name, run: command.run }),
      environ: new Map([
        ...fileVariables(folder, { built, container }),
        ...container.environ,
        ...(command.environ ?? []),
      ]),
      workdir: workFolder(command.workDir ?? null, folder, folder),
      user: [command.userId ?? 0, command.groupId ?? 0],
      scratch: ['/run', ...mounted('Tmpfs', 'CacheDir')],
      data: mounted('Persistent'),
    };
  };
  return (program) =>
    sourceOf(program).catch((error: Error) => {
      throw error instanceof Refusal && error.code === 'config' ? new ManifestError(error.message) : error;
    });
}

/** Children of a !Supervise are called COMMAND/CHILD. */
function chooseCommand(project: Project, manifest: Manifest, { name, keys, pathOf }: Declared): Chosen {
  const all = [...project.commands].flatMap(([own, { tag, value }]): readonly (Chosen & { name: string })[] => {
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
