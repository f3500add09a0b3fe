import { Command } from 'commander';
import { withNotes } from '../../base/command-notes.ts';
import { attempt } from '../../client/exits.ts';
import { nameOf } from '../program/noun.ts';
import { duration } from '../remote/duration-option.ts';
import { packageNote, withPackageOption } from './package-option.ts';
import type { UpgradeOptions } from './upgrade.ts';

/** Longer than the 10 s after which agents report most problems. */
export const watchMs = 15_000;
const deadlineMs = 120_000;
export const hostsHelp = 'USER@HOST, ssh://USER@HOST:PORT or a name from ~/.ssh/config; USER is root or may use sudo';

export function upgradeCommand(): Command {
  const command: Command = withPackageOption(
    new Command('upgrade')
      .description('Install a newer package through ssh on one host after the other, and stop at the first new problem')
      .argument('<host...>', hostsHelp),
  )
    .option('--downgrade', 'allow an older version; accepts the errors that the cluster has already', false)
    .option('--force', 'start although the cluster has errors; new problems still stop the command', false)
    .option(
      '--watch <time>',
      'how long the cluster must stay healthy after each host (default: 15s)',
      duration,
      watchMs,
    )
    .option('--deadline <time>', 'how long it may take to become healthy (default: 2m)', duration, deadlineMs)
    .action((hosts: readonly string[], options: UpgradeOptions) =>
      attempt(nameOf(command), async () => (await import('./upgrade.ts')).runUpgrade(hosts, options)),
    );
  return withNotes(command, {
    text: [
      'Installs the newest of the packages that it finds. The leader comes last. Containers keep running, but a leader older than 0.4.0 replaces those of a host whose agent restarts slowly. Hosts that have the version are skipped, so the same command continues an upgrade that has stopped.',
      packageNote,
    ],
    exitStatus: [
      ['0', 'all named hosts run the version'],
      ['1', 'refused; nothing was changed'],
      ['2', 'wrong options'],
      ['3', 'ssh cannot log in to a host; nothing was changed'],
      ['4', 'stopped at a problem; the message names the changed hosts, and how to go on or back'],
    ],
    examples: [
      [
        'stellwerk hosts upgrade root@web1 root@web2 root@web3',
        'Install the package of this folder, or the version of this command.',
      ],
      ['stellwerk hosts upgrade --release-version 1.2.0 root@web1', 'Download that version, verify and install it.'],
      ['stellwerk hosts upgrade --downgrade --package old/ root@web2', 'Take one host back to the package in old/.'],
    ],
  });
}
