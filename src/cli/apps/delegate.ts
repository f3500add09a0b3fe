import { Command } from 'commander';
import { withNotes } from '../../base/command-notes.ts';
import { exits } from '../../client/exits.ts';
import { type RemoteOptions, withRemoteOptions } from '../remote/options.ts';
import { onCluster } from '../remote/session.ts';
import { exitStatus } from './commands.ts';
import { sendAction } from './requests.ts';

export function delegateCommand(): Command {
  const command = withRemoteOptions(
    new Command('stellwerk delegate')
      .description('Let another app claim a path of a domain, or a name below a wildcard')
      .argument('<app>', 'the app that has the domain')
      .argument('<address>', 'DOMAIN/PATH or DOMAIN; the paths below it are included')
      .argument('<other-app>', 'the app that may claim it; it need not exist yet')
      .option('--remove', 'withdraw the permission', false),
  ).action((app: string, given: string, to: string, options: RemoteOptions & { readonly remove: boolean }) =>
    onCluster('delegate', options, async ({ cluster, print }) => {
      const address = given.replace(/^[^/]*/, (domain) => domain.toLowerCase()).replace(/\/+$/, '');
      const { remove } = options;
      await sendAction(cluster, app, { action: 'delegate', address, to, remove });
      print(
        { app, address, to, delegated: !remove },
        remove
          ? `${to} can make no new claims on ${address}. It keeps those that it has.`
          : `${to} may claim ${address}.`,
      );
      return exits.fine;
    }),
  );
  return withNotes(command, {
    text: [
      'A person who may act on both apps needs no delegation. "stellwerk status APP" lists the delegations. To move a whole domain, use "stellwerk deploy --take-from".',
    ],
    exitStatus: exitStatus('done'),
    examples: [['stellwerk delegate shop example.com/blog blog', 'Let the app blog serve this path of the shop.']],
  });
}
