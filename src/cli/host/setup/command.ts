import { Command, Option } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { attempt, UsageError } from '../../../client/exits.ts';
import { wrongArchitectureText } from '../../../native/load.ts';
import { recordOptions } from '../../install/given-options.ts';
import { packageFlags, packageNote, withPackageOption } from '../../install/package-option.ts';
import type { RemoteSetupOptions } from '../../install/setup.ts';
import { clusterName } from '../../remote/clusters/command.ts';
import { withAppOptions } from './app-options.ts';
import { copyRoles } from './copy-plan.ts';

export function setupCommand(): Command {
  const command = new Command('stellwerk setup')
    .description('Form a cluster or add hosts to it, and prepare them for apps: the named hosts, or else this one')
    .argument('[host...]', 'USER@HOST, ssh://USER@HOST:PORT or a name from ~/.ssh/config; USER is root or may use sudo')
    .option('--join <host>', 'join the cluster of this host: HOST or HOST:PORT; asks for an invitation')
    .option(
      '--address <ip>',
      'address at which the other hosts reach this one, if it has several or is behind a 1:1 NAT',
    )
    .addOption(
      new Option('--as <role>', 'what a machine with a copy of the disk of another host becomes').choices(copyRoles),
    )
    .option('--pool-device <device>', 'format this empty device for the volumes, instead of creating a pool file')
    .option('--pool', 'undo --no-pool')
    .option('--no-pool', 'keep volumes in plain folders, without snapshots and copies');
  withPackageOption(withAppOptions(command))
    .option('--name <name>', 'with hosts: name of the cluster on this computer, such as prod', clusterName)
    .option('--admin <name>', 'with hosts: your name in the cluster (default: your user name)')
    .option('--admin-key <file>', 'with hosts: your public key (default: the key that logs in)');
  const given = recordOptions(command);
  command.action((hosts: readonly string[], options: RemoteSetupOptions) =>
    attempt('setup', async () => {
      if (hosts.length > 0) return (await import('../../install/setup.ts')).runRemoteSetup(hosts, options, given);
      const misplaced = given.find(({ flag }) => [...packageFlags, '--name', '--admin', '--admin-key'].includes(flag));
      if (misplaced !== undefined) throw new UsageError(`${misplaced.flag} needs hosts, such as root@web1`);
      if (process.platform !== 'linux')
        throw new Error('a host needs Linux. Name the hosts to set up: stellwerk setup root@HOST');
      const mismatch = wrongArchitectureText();
      if (mismatch !== null) throw new Error(mismatch);
      return (await import('./run.ts')).runSetup(options);
    }),
  );
  return withNotes(command, {
    text: [
      'With hosts, the command checks all of them through ssh, installs the package and its dependencies, runs the setup on each, allows your key, and remembers the cluster. To add hosts, name them and at least one member. The hosts get the other options; --address takes one address for each host, with commas. It never changes an installed version.',
      packageNote,
      'On a host, it writes the cluster key, the token of an administrator and the missing options, then starts the agent. Options that are set stay. After a failure, run the same command again: it completes what is missing, and changes nothing if all is done.',
      'Run it again to change an option, or to add apps to a host of an existing cluster. Joining hosts inherit the options for apps, except --no-router. A host without nginx, a free port or nf_tables still joins; the output says what is missing.',
      '"stellwerk hosts invite" on a host of the cluster prints the invitation. If standard input is not a terminal, the invitation is read from there.',
    ],
    exitStatus: [
      ['0', 'the agent runs, and the cluster has a leader'],
      ['1', 'something is missing; the message says what to do'],
      ['2', 'wrong options'],
      ['3', 'another host does not answer'],
      ['4', 'some of the named hosts are not set up; the same command completes them'],
    ],
    examples: [
      ['stellwerk setup --domain apps.example.com root@web1 root@web2 root@web3', 'Make a cluster of three hosts.'],
      ['stellwerk setup root@web1 root@web4', 'Add web4 to it.'],
      ['stellwerk setup --domain apps.example.com', 'Make a new cluster of this host.'],
      ['stellwerk setup --join 10.0.0.1', 'Join it from another host.'],
      [
        'ssh web1 stellwerk hosts invite | ssh web2 stellwerk setup --join web1',
        'The same without typing the invitation.',
      ],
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
