import { Command } from 'commander';
import { withNotes } from '../../base/command-notes.ts';
import { withConnection } from './connection.ts';
import type { ExecOptions } from './exec.ts';

export function execCommand(): Command {
  const command = withProgram(
    new Command('stellwerk exec')
      .description('Run a program in a running container, if its sandbox allows it')
      .argument('<SANDBOX/PROCESS[.N]>', 'which container; without N, any running instance'),
  ).action(async (name: string, program: string, args: string[], options: ExecOptions) => {
    const rest = afterName([program, ...args]);
    const { exec } = await import('./exec.ts');
    // Exit immediately, because standard input may keep the event loop alive.
    process.exit(await exec(name, rest.argv, { ...options, ...rest.options }));
  });
  return withNotes(command, {
    text: [
      'The program has the user, the environment, the limits and the restrictions of the container. The root-owned file of the sandbox must contain "allow-exec: true", and the token must have the role admin.',
      'If this command ends or loses its connection, the program gets SIGHUP, and SIGKILL after 2 s.',
    ],
    exitStatus: [
      ['N', 'that of the program; 128 + N if signal N ended it'],
      ['124', 'the program could not be started'],
      ['255', 'the connection was lost'],
    ],
    examples: [
      ['stellwerk exec -t shop/web sh', 'Open a shell in any instance of the process "web".'],
      ['stellwerk exec shop/web.0 --host node2 cat /etc/hosts', 'Print a file of a certain container.'],
    ],
  });
}

/** Everything after the program belongs to it. */
function withProgram(command: Command): Command {
  return withConnection(command)
    .option('--host <host>', 'the container on this host')
    .option('-t, --terminal', 'give the program a terminal')
    .argument('<PROGRAM>', 'a program of the container, searched in its PATH')
    .argument('[ARGS...]')
    .passThroughOptions();
}

/** Options may also appear between the name and the program. */
function afterName(words: readonly string[]): { readonly argv: readonly string[]; readonly options: object } {
  const command = withProgram(new Command('stellwerk exec'));
  command.exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
  command.parse(words, { from: 'user' });
  const given = Object.entries(command.opts()).filter(([name]) => command.getOptionValueSource(name) === 'cli');
  return { argv: command.args, options: Object.fromEntries(given) };
}
