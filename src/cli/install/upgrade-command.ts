import { Command } from 'commander';
import { withNotes } from '../../base/command-notes.ts';
import { attempt } from '../../client/exits.ts';
import { nameOf } from '../program/noun.ts';
import { packageNote, withPackageOption } from './package-option.ts';
import { hostsHelp, refusedExits, withTurnOptions } from './turn-options.ts';
import type { UpgradeOptions } from './upgrade.ts';

export function upgradeCommand(): Command {
  const command: Command = withPackageOption(
    new Command('upgrade')
      .description('Install a newer package through ssh on one host after the other, and stop at the first new problem')
      .argument('<host...>', hostsHelp),
  ).option('--downgrade', 'allow an older version; accepts the errors that the cluster has already', false);
  withTurnOptions(command).action((hosts: readonly string[], options: UpgradeOptions) =>
    attempt(nameOf(command), async () => (await import('./upgrade.ts')).runUpgrade(hosts, options)),
  );
  return withNotes(command, {
    text: [
      'Installs the newest of the packages that it finds. The leader comes last. Containers keep running, and the cluster accepts no changes while its hosts differ in version. Its stored data is converted when the last host has changed; until then, --downgrade takes hosts back. Hosts that have the version are skipped, so the same command continues an upgrade that has stopped.',
      packageNote,
    ],
    exitStatus: [
      ['0', 'all named hosts run the version'],
      ...refusedExits,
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
