import type { Command } from 'commander';
import { sendAction } from '../../apps/deployment/cluster/requests.ts';
import { withNotes } from '../../base/command-notes.ts';
import { exits } from '../../client/exits.ts';
import { type RemoteOptions, withRemoteOptions } from '../remote/options.ts';
import { onCluster } from '../remote/session.ts';
import { exitStatus, forApp } from './commands.ts';

export function lockCommand(): Command {
  const command = withRemoteOptions(forApp('lock', 'Refuse the deployments of an app until it is unlocked'))
    .requiredOption('--reason <text>', 'what the refusals and the status say')
    .action((named: string | undefined, options: RemoteOptions & { readonly reason: string }) =>
      onCluster('apps lock', options, async ({ cluster, appOr, print }) => {
        const [app, { reason }] = [await appOr(named), options];
        const { note } = await sendAction(cluster, app, { action: 'lock', reason });
        const text = `${app} is locked. To release the lock:  stellwerk apps unlock ${app}`;
        print({ app, locked: true, reason }, text, ...(note === undefined ? [] : [note]));
        return exits.fine;
      }),
    );
  return withNotes(command, {
    text: [
      'A lock holds deployments, promotions and changes of secrets. Rollback, scale and restart still work, and so do the stages of the app. Everybody who may act on the app can release the lock.',
    ],
    exitStatus: exitStatus('done'),
    examples: [['stellwerk apps lock shop --reason "migration until 15:00"', 'Hold the deployments of shop.']],
  });
}

export function unlockCommand(): Command {
  const command = withRemoteOptions(forApp('unlock', 'Allow the deployments of an app again')).action(
    (named: string | undefined, options: RemoteOptions) =>
      onCluster('apps unlock', options, async ({ cluster, appOr, print }) => {
        const app = await appOr(named);
        const { note = '' } = await sendAction(cluster, app, { action: 'unlock' });
        print({ app, locked: false }, `${app} takes deployments. ${note}`);
        return exits.fine;
      }),
  );
  return withNotes(command, { exitStatus: exitStatus('done') });
}
