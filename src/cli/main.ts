import { existsSync, lstatSync } from 'node:fs';
import { basename } from 'node:path';
import { nameProcess } from '../base/process-name.ts';
import { version } from '../base/version.ts';
import { bundleOf } from './program/bundles.ts';
import { isCommandName, isProgramName } from './program/names.ts';
import { currentWords, isOriginalName } from './program/original-names.ts';

/**
 * One program with six names: `vagga run` is `stellwerk vagga run`. This file loads neither a command nor the
 * framework, because users wait for it at the prompt. Each command is loaded when it is called.
 */
const invokedAs = basename(process.argv[1] ?? 'stellwerk', '.js');
const isOwnName = isProgramName(invokedAs) || isOriginalName(invokedAs);
const given = process.argv.slice(2);
const words = currentWords(isOwnName && invokedAs !== 'stellwerk' ? [invokedAs, ...given] : given);
const [first, ...rest] = words;
/** A link to this program with another name: the symlink-name of a command in vagga.yaml. */
const isSymlinkName =
  !isOwnName && lstatSync(process.argv[1] ?? '', { throwIfNoEntry: false })?.isSymbolicLink() === true;

nameProcess(isOwnName ? invokedAs : 'stellwerk');
if (isSymlinkName) {
  await (await import('../vagga/commands.ts')).vaggaBySymlink(invokedAs, words);
} else if (first === 'help' && rest[0] !== undefined && rest[0] !== 'help' && !rest[0].startsWith('-')) {
  await run(rest[0], [...rest.slice(1), '--help']);
} else if (first === undefined || first === '--help' || first === '-h' || first === 'help') {
  process.stdout.write((await import('./program/overview.ts')).overview(rest.includes('--all')));
} else if (first === '--version' || first === '-V') {
  process.stdout.write(`stellwerk ${version}\n`);
} else if (first === '_compgen') {
  await (await import('./program/completion/compgen.ts')).printCandidates(null, rest);
} else if (first === '_manual') {
  await (await import('./program/manual/write.ts')).manualCommand(rest);
} else if (first === '_ssh-keys') {
  (await import('./host/setup/ssh-keys.ts')).printSshKeys();
} else if (first === '_keys') {
  await (await import('./host/keys/calls.ts')).answerKeyCall(rest[0]);
} else {
  await run(first, rest);
}

async function refusalOf(name: string, args: readonly string[]): Promise<string | null> {
  if (process.platform !== 'linux')
    return (await import('./program/linux-only.ts')).linuxOnlyText(name, args, process.platform);
  // The usual case loads no further module.
  if (existsSync(new URL(`../prebuilds/linux-${process.arch}`, import.meta.url))) return null;
  const mismatch = (await import('../native/load.ts')).wrongArchitectureText();
  return mismatch && (await import('./program/linux-only.ts')).architectureRefusal(name, args, mismatch);
}

async function run(name: string, args: readonly string[]): Promise<void> {
  if (!isCommandName(name)) {
    process.stderr.write(await (await import('./program/typos.ts')).unknownCommandText(name, args));
    process.exitCode = 2;
    return;
  }
  const refusal = await refusalOf(name, args);
  if (refusal !== null) {
    process.stderr.write(refusal);
    process.exitCode = 1;
    return;
  }
  // The help needs none of the code that builds and runs containers.
  if (name === 'vagga' && args.length === 1 && (args[0] === '--help' || args[0] === '-h')) {
    process.stdout.write((await import('../vagga/command-line/help.ts')).helpText(process.stdout.columns || undefined));
    return;
  }
  // vagga parses its own command line, because most of its commands are defined by the project.
  if (name === 'vagga') return (await import('../vagga/commands.ts')).vagga(args);
  if (args[0] === '_compgen')
    return (await import('./program/completion/compgen.ts')).printCandidates(name, args.slice(1));
  // The agent implements the daemon.
  if (name === 'cantal' && args[0] === 'agent') return run('cantal-agent', args.slice(1));
  const { runCommand } = bundleOf(name, args) ?? (await import('./program/run-command.ts'));
  await runCommand(name, args);
}
