// Runs `build-command` in a fresh copy of the project, so that no result of an earlier build gets into a release.

import { constants, copyFileSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { toBytes } from '../../../base/byte-text.ts';
import { suggestion } from '../../../config/suggest.ts';
import { isAlive } from '../../../vagga/base/is-alive.ts';
import { findCommand } from '../../../vagga/command-line/find-command.ts';
import { noOptions } from '../../../vagga/command-line/global-options.ts';
import type { ContainerCommand } from '../../../vagga/config/command.ts';
import { findProject } from '../../../vagga/config/find-project.ts';
import { refuseMistakes } from '../../../vagga/config/named-container.ts';
import type { Project } from '../../../vagga/config/project.ts';
import { projectPath } from '../../../vagga/config/project-file.ts';
import { perform } from '../../../vagga/perform/perform.ts';
import { removeAsNamespaceRoot, runAsNamespaceRoot } from '../../../vagga/run/namespace-root.ts';
import type { IdMaps } from '../../../vagga/run/own-id-maps.ts';
import { survey } from '../../../vagga/store/clean.ts';
import type { Store } from '../../../vagga/store/layout.ts';
import { buildInputs } from '../image/project-files.ts';
import type { Items } from '../image/tree.ts';
import type { Manifest } from '../manifest/manifest.ts';
import type { BuildContext, BuildOutput } from './source.ts';
import { openContainers, withManifestErrors } from './vagga.ts';

const key = 'build-command';
const prefix = 'release-';

/** The folder of the result exists until this process ends. */
export function runBuildCommand(context: BuildContext, word: string): Promise<BuildOutput> {
  return withManifestErrors(run(context, word));
}

async function run(context: BuildContext, word: string): Promise<BuildOutput> {
  const { folder, manifest } = context.project;
  if (findProject(folder).root !== folder) throw manifest.errorAt(key, 'there is no vagga.yaml; remove this key');
  const { place, containers, warnOfSteps } = openContainers(context);
  const commands = [...commandsOf(place.project, manifest, word).values()];
  const names = commands.map(({ container }) => container);
  await containers.allReady(names);
  for (const name of names) warnOfSteps(name);
  const maps = containers.mapsOf(names[0]!);
  const { items, withheld } = buildInputs(context);
  const copy = await temporaryFolder(place.store, maps);
  copyItems(items, copy);
  // The mount point of a volume is often a folder that git ignores.
  for (const { container, volumes } of commands) {
    for (const path of [...volumes.keys(), ...(place.project.containers.get(container)?.volumes.keys() ?? [])]) {
      const below = projectPath(path);
      if (below !== null && !items.some(([each]) => each === toBytes(`/${below}`)))
        mkdirSync(join(copy, below), { recursive: true });
    }
  }
  context.tell(`vagga ${word}`);
  const print = (text: string): void => context.remark?.(text.trimEnd());
  const performance = { place, containers, options: noOptions, cwd: folder, print, done: new Set<string>(), copy };
  const code = await perform(performance, word, []);
  // The command may leave files of other users, and read-only folders.
  await runAsNamespaceRoot(maps, ['sh', '-c', 'chown -hR 0:0 "$0" && chmod -R u+rwX "$0"', copy]);
  if (code === 0) return { folder: copy, withheld };
  throw new Error(
    `the build command "vagga ${word}" (${manifest.originOf(key)}) ended with exit code ${code}. ` +
      'It ran in a copy of the project, without the files that git ignores.\nNothing was sent.',
  );
}

/** The command and its prerequisites, by name. */
function commandsOf(
  project: Project,
  manifest: Manifest,
  word: string,
  all = new Map<string, ContainerCommand>(),
): ReadonlyMap<string, ContainerCommand> {
  const found = findCommand(project, word);
  refuseMistakes(project.mistakes.get(`commands.${found?.name ?? word}`));
  if (found === null)
    throw manifest.errorAt(key, `vagga.yaml has no command "${word}"${suggestion(word, [...project.commands.keys()])}`);
  const { name, command } = found;
  if (command.tag !== 'Command') throw manifest.errorAt(key, `"${word}" is a !${command.tag}; expected a !Command`);
  if (all.has(name)) return all;
  all.set(name, command.value);
  for (const each of command.value.prerequisites) commandsOf(project, manifest, each, all);
  return all;
}

/** Also removes the copies of deployments that were killed. */
async function temporaryFolder(store: Store, maps: IdMaps): Promise<string> {
  const left = survey(store).transient.filter(({ path, pid }) => basename(path).startsWith(prefix) && !isAlive(pid));
  await removeAsNamespaceRoot(
    maps,
    left.map(({ path }) => path),
  );
  const parent = join(store.storage, '.transient');
  mkdirSync(parent, { recursive: true });
  const unique = mkdtempSync(join(parent, prefix));
  const folder = `${unique}.${process.pid}`;
  renameSync(unique, folder);
  process.once('exit', () => {
    try {
      rmSync(folder, { recursive: true, force: true });
    } catch {
      // The next deployment removes it.
    }
  });
  mkdirSync(join(folder, 'work'));
  return join(folder, 'work');
}

function copyItems(items: Items, folder: string): void {
  const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
  for (const [path, item] of items) {
    const to = toBytes(folder) + path;
    mkdirSync(bytes(item.kind === 'folder' ? to : dirname(to)), { recursive: true });
    if (item.kind === 'link') symlinkSync(bytes(item.target), bytes(to));
    else if (item.kind === 'file') copyFileSync(bytes(String(item.content)), bytes(to), constants.COPYFILE_FICLONE);
  }
}
