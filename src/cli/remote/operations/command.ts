import { Command } from 'commander';
import { stateOf } from '../../../agent/operations/api.ts';
import { allApps } from '../../../apps/deployment/cluster/requests.ts';
import { standbyText } from '../../../apps/model/standby-view.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { timeText } from '../../../base/time-text.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { aligned } from '../../../terminal/table.ts';
import { exitStatus } from '../../apps/commands.ts';
import { noun } from '../../program/noun.ts';
import { sayOnInterrupt } from '../interrupt.ts';
import { type RemoteOptions, withRemoteOptions } from '../options.ts';
import { onCluster, type Session } from '../session.ts';
import { cancelOperation, followOperation, untilEnded } from './run.ts';

export function operationsCommand(): Command {
  const listing = withRemoteOptions(new Command('list'))
    .description('List the running and the recent operations')
    .action((options: RemoteOptions) => onCluster('operations list', options, list));
  const verb = (name: string, description: string, run: (session: Session, id: string) => Promise<number>): Command =>
    withRemoteOptions(new Command(name))
      .description(description)
      .argument('<id>', 'as in the list')
      .action((id: string, options: RemoteOptions) =>
        onCluster(`operations ${name}`, options, (session) => run(session, id)),
      );
  const command = noun('operations', 'List, follow and cancel the long operations that the cluster runs', [
    withNotes(listing, { exitStatus: exitStatus('success') }),
    withNotes(verb('follow', 'Print the output of an operation, and wait for its end', followOperation), {
      text: ['The exit status is that of the command that has started it. Ctrl-C does not end the operation.'],
      exitStatus: exitStatus('the operation has succeeded', 'it has done only a part'),
    }),
    withNotes(verb('cancel', 'Ask an operation to end, and wait for that', cancel), {
      text: ['The operation undoes what it can. The host of a cancelled drain stays drained.'],
      exitStatus: exitStatus('it is cancelled', 'it has ended in another way, usually because it was too late'),
    }),
  ]);
  return withNotes(command, {
    text: ['An operation, such as a drain, continues without its command and under a new leader.'],
    examples: [['stellwerk operations follow 3f9c01d27ab4', 'Return to a drain after the loss of the connection.']],
  });
}

async function list({ cluster, print }: Session): Promise<number> {
  const { operations } = await call(cluster, 'GET /v1/operations');
  const rows = operations.map((each) => [
    ...[each.id, each.title, each.by, timeText(each.startedMs)],
    [stateOf(each), ...(each.exit === null ? each.steps.slice(-1) : [])].join(': '),
  ]);
  // The scheduler runs these, so they have no id.
  const switches = (await allApps(cluster)).flatMap(({ name: app, standby }) =>
    standby?.switching ? { app, site: standby.site, text: `${app} ${standbyText(standby, Date.now())}` } : [],
  );
  const lines = [
    ...(rows.length === 0 ? [] : aligned([['ID', 'OPERATION', 'BY', 'STARTED', 'STATE'], ...rows])),
    ...switches.map(({ text }) => text),
  ];
  print({ operations, switches }, ...(lines.length === 0 ? ['No operations.'] : lines));
  return exits.fine;
}

async function cancel({ cluster, print }: Session, id: string): Promise<number> {
  await cancelOperation(cluster, id);
  sayOnInterrupt(`The cluster ends the operation without this command. See:  stellwerk operations follow ${id}`);
  const view = await untilEnded(cluster, id);
  const [{ title, error }, state] = [view, stateOf(view)];
  const isCancelled = state === 'cancelled';
  print(
    { id, state, error },
    isCancelled
      ? `"${title}" is cancelled.`
      : `"${title}" has ended, but not by the cancellation. Its result: ${state}.`,
    ...(error === null ? [] : [error]),
  );
  return isCancelled ? exits.fine : exits.partly;
}
