import { Command } from 'commander';
import { measuredApps } from '../../apps/deployment/cluster/requests.ts';
import { withNotes } from '../../base/command-notes.ts';
import { clockOf } from '../../client/clock.ts';
import { exits } from '../../client/exits.ts';
import { noun } from '../program/noun.ts';
import { type RemoteOptions, withRemoteOptions } from '../remote/options.ts';
import { onCluster, type Session } from '../remote/session.ts';
import { exitStatus, pauseCommand, removeCommand, resumeCommand, topCommand } from './commands.ts';
import { filesCommand } from './files.ts';
import { forwardCommand } from './forward/command.ts';
import { lockCommand, unlockCommand } from './lock.ts';
import { outdatedCommand } from './outdated/command.ts';
import { purgeCommand } from './purge.ts';
import { appTableLines } from './status-list.ts';
import { startCommand, stopCommand } from './stop.ts';
import { variablesCommand } from './variables.ts';

export function appsCommand(): Command {
  const verbs = [
    ...[listCommand, topCommand, variablesCommand, outdatedCommand, stopCommand, startCommand],
    ...[
      pauseCommand,
      resumeCommand,
      lockCommand,
      unlockCommand,
      purgeCommand,
      forwardCommand,
      filesCommand,
      removeCommand,
    ],
  ].map((make) => make());
  return withNotes(noun('apps', 'List, inspect, stop and remove apps', verbs), {
    text: ['The first "stellwerk deploy" creates an app.'],
  });
}

function listCommand(): Command {
  const command = new Command('list')
    .description('List all apps and stages with their release and address')
    .action((options: RemoteOptions) => onCluster('apps list', options, list));
  return withNotes(withRemoteOptions(command), { exitStatus: exitStatus('success') });
}

async function list({ cluster, print }: Session): Promise<number> {
  const { apps } = await measuredApps(cluster, null, 60);
  const none = 'There are no apps. In the folder of a project, run: stellwerk deploy';
  print({ apps }, ...(apps.length === 0 ? [none] : appTableLines(apps, clockOf(cluster).wallMs())));
  return exits.fine;
}
