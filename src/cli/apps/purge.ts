import type { Command } from 'commander';
import { overviewOf } from '../../agent/overview/client.ts';
import { lateLines, spreadAction } from '../../apps/deployment/cluster/spread-action.ts';
import { withNotes } from '../../base/command-notes.ts';
import { exits } from '../../client/exits.ts';
import { type RemoteOptions, withRemoteOptions } from '../remote/options.ts';
import { onCluster, type Session } from '../remote/session.ts';
import { exitStatus, forApp } from './commands.ts';

export function purgeCommand(): Command {
  const command = withRemoteOptions(forApp('purge', 'Stop serving the static files of former releases')).action(
    (named: string | undefined, options: RemoteOptions) =>
      onCluster('apps purge', options, async (session) => purge(session, await session.appOr(named))),
  );
  return withNotes(command, {
    text: [
      'For an hour after a deployment, the routers take the scripts, styles and fonts that the new release lacks from the previous one. This command ends that at once. It deletes no release, so a rollback serves the files again.',
    ],
    exitStatus: exitStatus('done', 'a host has not confirmed it'),
    examples: [['stellwerk apps purge shop', 'Stop serving the files that the last deployment has removed.']],
  });
}

async function purge({ cluster, print }: Session, app: string): Promise<number> {
  const { nodes } = await overviewOf(cluster);
  const { late, answer } = await spreadAction(cluster, app, { action: 'purge' });
  const silent = nodes.flatMap(({ hostname, liveness }) => (liveness === 'dead' ? hostname : []));
  const isDone = late.length + silent.length === 0;
  print(
    { app, release: answer.release ?? null, late: [...late, ...silent] },
    answer.release === undefined
      ? `No release of ${app} serves.`
      : `${app} serves only the files of r${answer.release}${isDone ? '' : ', except on these hosts'}.`,
    ...lateLines(late),
    ...silent.map((host) => `${host} does not answer. If its router runs, it keeps the files until its agent returns.`),
  );
  return isDone ? exits.fine : exits.partly;
}
