import { Command } from 'commander';
import { withNotes } from '../../base/command-notes.ts';
import { attempt, withConnection } from './connection.ts';
import type { RestartOptions } from './restart.ts';

export function restartCommand(): Command {
  const command = withConnection(
    new Command('stellwerk restart')
      .description('Restart the matching containers on all hosts, one after the other')
      .argument('<SANDBOX[/PROCESS[.N]]>', 'which containers')
      .option('--host <host>', 'only those on this host')
      .option('--all-at-once', 'do not wait for one before the next', false),
  ).action((name: string, options: RestartOptions) =>
    attempt('restart', async () => (await import('./restart.ts')).restart(name, options)),
  );
  return withNotes(command, {
    text: [
      'The next container is restarted when the program of the one before has run for 2 s. The command stops at the first that does not come back.',
    ],
    exitStatus: [
      ['0', 'all run again'],
      ['1', 'one did not come back or could not be restarted, or none matches'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
    ],
    examples: [
      ['stellwerk restart shop/web', 'Restart all instances of the process "web" in the sandbox "shop".'],
      ['stellwerk restart shop/web.0 --host node2', 'Restart a single instance.'],
    ],
  });
}
