import { openLibraries } from '../../native/libraries.ts';
import { guard } from '../../terminal/guard.ts';
import type { ReleaseOptions } from '../apps/deploy/session.ts';
import { allOf, commandLine } from './command-lines.ts';
import { type CommandName, isProgramName } from './names.ts';
import { withVerbFirst } from './noun.ts';
import { endWithReader } from './output.ts';
import { cantalTypoText, optionHint, taskHint, unknownVerbText, withoutFutileHelp } from './typos.ts';

/** Commands that continue without a reader of their output, because they run a cluster or a daemon. */
const runsOn: ReadonlySet<CommandName> = new Set(['agent', 'cantal-agent', 'quickstart']);

/** These print no text of a cluster, but coloured logs, screens and decrypted values. */
const unguarded: ReadonlySet<CommandName> = new Set([...runsOn, 'lithos']);

/** What a caller in the same process can replace, to run commands against a simulated cluster. No option sets these. */
export type Surroundings = Pick<ReleaseOptions, 'clock' | 'upload'>;

export async function runCommand(name: CommandName, args: readonly string[]): Promise<void> {
  const isTree = name === 'lithos' && args[0] === 'tree';
  endWithReader(runsOn.has(name) || isTree);
  if (isTree || (name === 'pool' && args[0] === 'keep')) openLibraries();
  await parseAndRun(name, args, (code) => process.exit(code));
}

/** Sets `process.exitCode`, or calls `exit` after the help or a usage error. */
export async function parseAndRun(
  name: CommandName,
  args: readonly string[],
  exit: (code: number) => never,
  surroundings: Surroundings = {},
): Promise<void> {
  if (!unguarded.has(name)) for (const stream of [process.stdout, process.stderr]) guard(stream);
  const command = await commandLine(name);
  // Usage errors exit with 2; commander's default is 1.
  for (const each of allOf(command)) {
    each.exitOverride(({ exitCode, message }) => {
      if (exitCode !== 0) process.stderr.write(optionHint(each, message) + taskHint([name, ...args]));
      exit(exitCode === 0 ? 0 : 2);
    });
    for (const [key, value] of Object.entries(surroundings)) each.setOptionValue(key, value);
  }
  const parsed = withoutFutileHelp(command, withVerbFirst(command, args));
  const unknown = isProgramName(name) ? null : unknownVerbText(command, parsed);
  if (unknown !== null) {
    process.stderr.write(unknown);
    process.exitCode = 2;
    return;
  }
  if (name === 'cantal') process.stderr.write(cantalTypoText(command, parsed[0] ?? ''));
  await command.parseAsync(parsed, { from: 'user' });
  // `run` and `exec` pass on the exit code of a program, whose name is no spelling of a task.
  if (process.exitCode && name !== 'run' && name !== 'exec') process.stderr.write(taskHint([name, ...args]));
}
