import { relative } from 'node:path';
import { version } from '../base/version.ts';
import { suggestion } from '../config/suggest.ts';
import { exitCodes } from './base/exit-codes.ts';
import { VaggaRefusal } from './base/refusal.ts';
import { containersOf } from './build/ready.ts';
import type { Workplace } from './build/workplace.ts';
import { findCommand } from './command-line/find-command.ts';
import { type GlobalOptions, parseGlobal } from './command-line/global-options.ts';
import { helpText } from './command-line/help.ts';
import { overview } from './command-line/listing.ts';
import { containersOfCommand } from './config/references.ts';
import { compatibleVersion } from './config/vagga-version.ts';
import { complain, load, ownerProblem, workplaceOf } from './open-project.ts';
import { perform } from './perform/perform.ts';
import { ownCapsule } from './run/own-capsule.ts';

function print(text: string): void {
  process.stdout.write(text);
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
    print(helpText(process.stdout.columns || undefined));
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
  if (project.isDockerfile && named === null && !options.runMulti) {
    const { runInDockerfile } = await import('./built-ins/run-inside.ts');
    const problem = ownerProblem(project.root, options.ignoreOwnerCheck);
    return problem ?? refusable(() => runInDockerfile({ place, options, cwd }, words));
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

/** Runs commands of vagga.yaml. With `--run-multi`, each word is a command. Throws a VaggaRefusal. */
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

async function refusable(run: () => Promise<number>): Promise<number> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof VaggaRefusal)) throw error;
    complain(error.hasPlace ? `${error.message}\n` : `vagga: ${error.message}\n`);
    return exitCodes[error.code];
  }
}
