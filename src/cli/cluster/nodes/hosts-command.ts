import { Command } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { inviteCommand } from '../../../features/access/command/invite.ts';
import { backupCommand } from '../../../features/backups/command/host/backup-command.ts';
import { restoreCommand } from '../../../features/backups/command/host/restore-command.ts';
import { exitStatus } from '../../apps/commands.ts';
import { diskCommand } from '../../apps/disk/command.ts';
import { rebootCommand } from '../../install/reboot/command.ts';
import { upgradeCommand } from '../../install/upgrade-command.ts';
import { noun } from '../../program/noun.ts';
import { type RemoteOptions, withRemoteOptions } from '../../remote/options.ts';
import { onCluster, type Session } from '../../remote/session.ts';
import { checkCommand } from './check/command.ts';
import { drainCommand, undrainCommand } from './drain-command.ts';
import { drainedHosts } from './drained.ts';
import { forgetCommand } from './forget.ts';
import { hostLines, hostsOf } from './list.ts';

export function hostsCommand(): Command {
  const verbs = [
    ...[listCommand, checkCommand, diskCommand, drainCommand, undrainCommand, rebootCommand, upgradeCommand],
    ...[inviteCommand, forgetCommand, backupCommand, restoreCommand],
  ].map((make) => make());
  return withNotes(noun('hosts', 'List and maintain the hosts of the cluster', verbs), {
    examples: [
      ['stellwerk setup root@web1 root@web4', 'Add web4 to the cluster of web1.'],
      ['stellwerk hosts reboot root@web1 root@web2 root@web3', 'Reboot them in turn.'],
    ],
  });
}

function listCommand(): Command {
  const command = new Command('list')
    .description('List the hosts with their state, version and apps')
    .action((options: RemoteOptions) => onCluster('hosts list', options, list));
  return withNotes(withRemoteOptions(command), { exitStatus: exitStatus('success') });
}

async function list({ cluster, print }: Session): Promise<number> {
  const [overview, drained] = await Promise.all([
    call(cluster, 'GET /v1/overview', { query: { brief: true } }),
    drainedHosts(cluster),
  ]);
  const hosts = hostsOf(overview, drained);
  print({ hosts }, ...hostLines(hosts));
  return exits.fine;
}
