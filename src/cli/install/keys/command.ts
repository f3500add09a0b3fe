import { Command, InvalidArgumentError } from 'commander';
import { type KeyName, replaceableKeys } from '../../../apps/setup/key-change.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { attempt } from '../../../client/exits.ts';
import { hostsHelp, refusedExits, withTurnOptions } from '../turn-options.ts';
import type { ReplaceOptions } from './run.ts';

export function keysCommand(): Command {
  const command = new Command('stellwerk keys').description('Maintain the keys of the cluster');
  return withNotes(command.addCommand(replaceCommand()), {
    examples: [['stellwerk keys replace root@web1 root@web2 root@web3', 'Replace all keys.']],
  });
}

function keyList(text: string, earlier: readonly KeyName[] = []): readonly KeyName[] {
  const words = [...earlier, ...text.split(',').map((word) => word.trim())];
  if (words.some((word) => !replaceableKeys.some((name) => name === word)))
    throw new InvalidArgumentError(`Expected some of ${replaceableKeys.join(', ')}.`);
  return replaceableKeys.filter((name) => words.includes(name));
}

function replaceCommand(): Command {
  const command = new Command('replace')
    .description('Replace keys on all hosts through ssh, while the apps keep running')
    .argument('<host...>', `all hosts of the cluster: ${hostsHelp}`)
    .option('--only <keys>', `some of ${replaceableKeys.join(',')} (default: all that the cluster has)`, keyList)
    .option('--password-file <file>', 'the new password of the backups (default: generate and show one)');
  withTurnOptions(command, { watch: 3_000, turn: 'restart' }).action(
    (hosts: readonly string[], options: ReplaceOptions) =>
      attempt('keys replace', async () => (await import('./run.ts')).runReplace(hosts, options)),
  );
  return withNotes(command, {
    text: [
      'No container restarts, and all releases, secrets, people and backups stay usable. A new cluster key restarts each agent three times, and ends sessions of the web UI and open invitations.',
      'The hosts remember the progress, so the same command continues an interrupted change, also on another computer.',
    ],
    exitStatus: [
      ['0', 'the keys are replaced'],
      ...refusedExits,
      ['4', 'stopped at a problem, or the former password still opens the backups; the message says how to continue'],
    ],
    examples: [
      ['stellwerk keys replace root@web1 root@web2 root@web3', 'Replace all keys.'],
      [
        'stellwerk keys replace --only backups --password-file new.txt root@web1',
        'Change the password of the backups.',
      ],
    ],
  });
}
