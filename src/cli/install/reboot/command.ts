import { Command } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { attempt } from '../../../client/exits.ts';
import { hostsHelp, refusedExits, withTurnOptions } from '../turn-options.ts';
import { type RebootOptions, usualTimes } from './options.ts';

export function rebootCommand(): Command {
  const command = new Command('reboot')
    .description('Drain, reboot and undrain one host after the other through ssh, and stop at the first problem')
    .argument('<host...>', hostsHelp)
    .option('--run <command>', 'a shell command to run as root on each drained host before its reboot')
    .option('--keep-volumes', 'stop processes with volumes during the reboot instead of moving their data', false);
  withTurnOptions(command, {
    ...usualTimes,
    forceHelp:
      'start despite errors or copies that are not current, and pass over containers that belong to no app, and over traffic that is still routed to a host',
    deadlineHelp: 'how long a drain, a reboot or the return to health may take',
  }).action((hosts: readonly string[], options: RebootOptions) =>
    attempt('hosts reboot', async () => (await import('./run.ts')).runReboot(hosts, options)),
  );
  return withNotes(command, {
    text: [
      'The leader comes last. Processes that no other host can take are down during the reboot, and the command names them. A host that was drained before stays drained.',
      'The alerts that a reboot causes are silenced meanwhile. After a problem or Ctrl-C, the command prints how to continue.',
    ],
    exitStatus: [
      ['0', 'all named hosts have rebooted'],
      ...refusedExits,
      ['4', 'stopped at a problem; the message names the rebooted hosts, and how to continue'],
    ],
    examples: [
      ['stellwerk hosts reboot root@web1 root@web2 root@web3', 'Reboot them in turn.'],
      [
        'stellwerk hosts reboot --run "apt-get update --error-on=any && apt-get upgrade --yes --with-new-pkgs -o Dpkg::Options::=--force-confold" root@web1 root@web2',
        'Install the updates of the distribution first, and keep changed config files.',
      ],
    ],
  });
}
