import { existsSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { version } from '../base/version.ts';
import { readRegularFile } from '../config/load.ts';
import { formatProblem } from '../config/problem.ts';
import { suggestion } from '../config/suggest.ts';
import { exitCodes } from './base/exit-codes.ts';
import { isTold, logLevel } from './base/log-level.ts';
import { notedInputs, noteInput, noteObstacle } from './base/noted-inputs.ts';
import { Refusal } from './base/refusal.ts';
import { containersOf } from './build/ready.ts';
import type { Workplace } from './build/workplace.ts';
import { findCommand } from './command-line/find-command.ts';
import { type GlobalOptions, globalCommand, parseGlobal } from './command-line/global-options.ts';
import { overview } from './command-line/listing.ts';
import { findProject } from './config/find-project.ts';
import { loadProject, localFiles, mainFiles, type Project } from './config/project.ts';
import { containersOfCommand } from './config/references.ts';
import { readSettings, type Settings } from './config/settings.ts';
import { compatibleVersion } from './config/vagga-version.ts';
import { findConfig, keepConfig } from './fast-path/kept-config.ts';
import { perform } from './perform/perform.ts';
import { ownCapsule } from './run/own-capsule.ts';
import type { Store } from './store/layout.ts';
import { storeOf } from './store/place.ts';

function print(text: string): void {
  process.stdout.write(text);
}
function complain(text: string): void {
  process.stderr.write(text);
}

/** `vagga …`. Sets the exit code. */
export async function vagga(args: readonly string[]): Promise<void> {
  process.exitCode = await main(args, null);
}

/** The entry point for a link created by `_update_symlinks`. All arguments go to the link's command. */
export async function vaggaBySymlink(name: string, args: readonly string[]): Promise<void> {
  process.exitCode = await main(args, name);
}

async function main(args: readonly string[], symlink: string | null): Promise<number> {
  const parsed = parseGlobal(symlink === null ? args : []);
  if (parsed.kind === 'refused') {
    complain(`vagga: ${parsed.message}\n`);
    return exitCodes[parsed.code];
  }
  const { options } = parsed;
  let { words } = parsed;
  if (options.version) {
    print(`${compatibleVersion} (Stellwerk ${version})\n`);
    return exitCodes.ok;
  }
  if (options.help) {
    const help = globalCommand();
    print(help.helpInformation());
    return exitCodes.ok;
  }
  if (ownCapsule() !== null && words[0] !== '_capsule') {
    complain('vagga: Recursive vagga: in a capsule only `vagga _capsule` works\n');
    return exitCodes.nothing;
  }
  // Built-ins import much code that plain commands do not need, so they are loaded on demand.
  const named = words[0]?.startsWith('_') === true ? await import('./built-ins/built-ins.ts') : null;
  const anywhere = named?.projectlessOf(words[0] ?? '');
  if (named && anywhere) return named.runProjectless(anywhere, print, words.slice(1), complain);
  const loaded = load(process.cwd());
  if (typeof loaded === 'number') return loaded;
  const { project, settings } = loaded;
  if (symlink !== null) {
    if (!settings.runSymlinksAsCommands) return main(args, null);
    const { commandOfSymlink } = await import('./built-ins/symlinks.ts');
    const command = commandOfSymlink(project, symlink);
    if (command === null) {
      complain(`vagga: ${symlink}: no command of ${project.root} has this symlink-name\n`);
      return exitCodes.nothing;
    }
    words = [command, ...args];
  }
  const cwd = process.cwd();
  const place = workplaceOf(project, settings);
  const [word, ...rest] = words;
  if (word === undefined) {
    complain(overview(project));
    return exitCodes.nothing;
  }
  const builtIn = named?.builtInOf(word);
  if (named && builtIn && !options.runMulti) {
    const workDir = relative(project.root, cwd);
    return refusable(() => named.runBuiltIn(builtIn, { project, workDir, print, place, options, cwd }, rest, complain));
  }
  const isKnown = (each: string): boolean =>
    findCommand(project, each) !== null || project.mistakes.has(`commands.${each}`);
  const unknown = (options.runMulti ? words : [word]).find((each) => !isKnown(each));
  if (unknown !== undefined) {
    const { builtInNames } = await import('./built-ins/built-ins.ts');
    const known = [...project.commands.keys(), ...builtInNames()];
    complain(`vagga: command ${unknown} not found and is not an alias${suggestion(unknown, known)}\n`);
    return exitCodes.launcher;
  }
  const problem = ownerProblem(project.root, options.ignoreOwnerCheck);
  if (problem !== null) return problem;
  return refusable(() => runCommands(place, options, cwd, words));
}

function workplaceOf(project: Project, settings: Settings): Workplace {
  const { level, problem: strangeLevel } = logLevel(process.env.VAGGA_LOG);
  if (strangeLevel !== null) complain(`WARNING: ${strangeLevel}\n`);
  const debug = (message: () => string): void => {
    if (level === 'debug') complain(`DEBUG: ${message()}\n`);
  };
  debug(() => `the project is ${project.root}, its file ${project.file}`);
  let store: Store | undefined;
  return {
    project,
    settings,
    get store() {
      if (store !== undefined) return store;
      store = storeOf(project.root, settings, process.env);
      debug(() => `builds are kept in ${store?.storage}, the cache is ${store?.cache}`);
      return store;
    },
    tell(message) {
      noteObstacle('vagga had a message to print');
      if (isTold(level, message)) complain(`${message}\n`);
    },
    debug,
  };
}

/** Runs commands of vagga.yaml. With `--run-multi`, each word is a command. Throws a Refusal. */
async function runCommands(
  place: Workplace,
  options: GlobalOptions,
  cwd: string,
  words: readonly string[],
): Promise<number> {
  const { build, versionCheck, imageDownload } = options;
  const performance = {
    place,
    options,
    cwd,
    print,
    containers: containersOf(place, { force: false, build, versionCheck, imageDownload }),
    done: new Set<string>(),
  };
  const [word = '', ...args] = words;
  if (!options.runMulti) return perform(performance, word, args);
  const commands = words.flatMap((each) => findCommand(place.project, each) ?? []);
  await performance.containers.allReady(commands.flatMap(({ command }) => containersOfCommand(command)));
  for (const each of words) {
    const code = await perform(performance, each, []);
    if (code !== exitCodes.ok) return code;
  }
  return exitCodes.ok;
}

/**
 * Loads the project that contains a folder, and its settings. On failure, prints all errors and returns the exit code.
 */
function load(from: string): { readonly project: Project; readonly settings: Settings } | number {
  const found = findProject(from);
  const { root } = found;
  for (const typo of found.typos) {
    noteObstacle('vagga had a message to print');
    complain(`vagga: ${typo} is not read: the name must be vagga.yaml\n`);
  }
  if (root === null) {
    complain(`vagga: no ${mainFiles[1]} in ${from} nor in a folder above it\n`);
    complain('hint: a project begins with a vagga.yaml that has containers and commands\n');
    return exitCodes.config;
  }
  for (const file of [...mainFiles, ...localFiles]) noteInput('file', join(root, file));
  const known = findConfig(root);
  if (known !== null) return known;
  const read = (path: string): Uint8Array | string => {
    noteInput('file', join(root, path));
    return readRegularFile(join(root, path));
  };
  const loaded = loadProject(root, found.files, read);
  switch (loaded.kind) {
    case 'too-old':
      complain(`Please upgrade vagga to at least ${JSON.stringify(loaded.needs)}\n`);
      return exitCodes.config;
    case 'refused':
      for (const warning of loaded.warnings) complain(`vagga: ${warning}\n`);
      for (const problem of loaded.problems) complain(`${formatProblem(problem)}\n`);
      return exitCodes.config;
    case 'loaded':
      break;
    default:
      return loaded satisfies never;
  }
  for (const warning of loaded.project.warnings) {
    noteObstacle('vagga had a message to print');
    complain(`vagga: ${warning}\n`);
  }
  const settings = readSettings({
    root,
    home: process.env.HOME ?? null,
    variable: process.env.VAGGA_SETTINGS ?? null,
    read(file) {
      noteInput('file', file);
      return existsSync(file) ? readRegularFile(file) : null;
    },
  });
  if (settings.kind === 'refused') {
    for (const problem of settings.problems) complain(`${formatProblem(problem)}\n`);
    return exitCodes.config;
  }
  const config = { project: loaded.project, settings: settings.settings };
  const { inputs, obstacles } = notedInputs();
  if (obstacles.length === 0) setImmediate(() => keepConfig(config, inputs));
  return config;
}

async function refusable(run: () => Promise<number>): Promise<number> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    complain(error.hasPlace ? `${error.message}\n` : `vagga: ${error.message}\n`);
    return exitCodes[error.code];
  }
}

/** Build files belong to the caller, so running in another user's project is a mistake, especially for root. */
function ownerProblem(root: string, ignore: boolean): number | null {
  const uid = process.geteuid?.() ?? 0;
  const owner = statSync(root).uid;
  if (ignore || owner === uid) return null;
  if (uid === 0) {
    complain(`vagga: ${root} belongs to user ${owner}: vagga does not run as root there (--ignore-owner-check)\n`);
    return exitCodes.arguments;
  }
  complain(`WARNING: ${root} belongs to user ${owner}, vagga runs as ${uid} (--ignore-owner-check)\n`);
  return null;
}
