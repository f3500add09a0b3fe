import { Command } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { attempt } from '../../../client/exits.ts';
import { withAppOptions } from './app-options.ts';
import type { SetupOptions } from './run.ts';

export function setupCommand(): Command {
  const command = new Command('stellwerk setup')
    .description('Make this host the first one of a new cluster, or let it join a cluster, and prepare it for apps')
    .option('--join <host>', 'join the cluster of this host: HOST or HOST:PORT; asks for an invitation')
    .option('--address <ip>', 'address at which the other hosts reach this one, if it has several')
    .option('--pool-device <device>', 'format this empty device for the volumes, instead of creating a pool file')
    .option('--pool', 'undo --no-pool')
    .option('--no-pool', 'keep volumes in plain folders, without snapshots and copies')
    .action((options: SetupOptions) =>
      attempt('setup', async () => {
        const { runSetup } = await import('./run.ts');
        return runSetup(options);
      }),
    );
  return withNotes(withAppOptions(command), {
    text: [
      'Writes the cluster key, the token of an administrator and the missing options, then starts the agent. Options that are set stay. After a failure, run the same command again: it completes what is missing, and changes nothing if all is done.',
      'Run it again to change an option, or to add apps to a host of an existing cluster. Joining hosts inherit the options for apps, except --no-router. A host without nginx, a free port or nf_tables still joins; the output says what is missing.',
      '"stellwerk invite" on a host of the cluster prints the invitation. If standard input is not a terminal, the invitation is read from there.',
    ],
    exitStatus: [
      ['0', 'the agent runs, and the cluster has a leader'],
      ['1', 'something is missing; the message says what to do'],
      ['2', 'wrong options'],
      ['3', 'the other host does not answer'],
    ],
    examples: [
      ['stellwerk setup --domain apps.example.com', 'Make a new cluster.'],
      ['stellwerk setup --join 10.0.0.1', 'Join it from another host.'],
      ['ssh web1 stellwerk invite | ssh web2 stellwerk setup --join web1', 'The same without typing the invitation.'],
    ],
    files: [
      ['/etc/verwalter/cluster.key', 'key of the cluster, the same on all hosts'],
      ['/etc/verwalter/tokens', 'token of the administrator of this host'],
      ['/etc/verwalter/verwalter.yaml', 'options of the agent'],
      ['/etc/verwalter/secrets.key', 'opens the secrets of apps'],
      ['/etc/verwalter/deploy.key', 'signs the deployments of root and the rights of people to deploy'],
      ['/etc/lithos/sandboxes/app@.yaml', 'what apps may do'],
      ['/var/lib/stellwerk/volumes.pool', 'the pool of the volumes'],
    ],
  });
}
