import { Command } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { nameOf } from '../../program/noun.ts';
import { type RemoteOptions, withRemoteOptions } from '../../remote/options.ts';
import { onCluster } from '../../remote/session.ts';
import { exitStatus } from '../commands.ts';
import { diskLines } from './text.ts';

/** Longer than the agent waits for another host. */
const timeoutMs = 130_000;

export function diskCommand(): Command {
  const command: Command = withRemoteOptions(
    new Command('disk')
      .description('Show what takes the disks of the hosts, and what can be freed')
      .argument('[host]', 'only this host'),
  ).action((host: string | undefined, options: RemoteOptions) =>
    onCluster(nameOf(command), options, async ({ cluster, print }) => {
      const view = await call(cluster, 'GET /v1/disk', { query: { host }, timeoutMs });
      print(view, ...diskLines(view));
      return Object.keys(view.silent).length > 0 ? exits.partly : exits.fine;
    }),
  );
  return withNotes(command, {
    text: ['It changes nothing. The hosts measure when they are asked, which takes a while with many files.'],
    exitStatus: exitStatus('success', 'some hosts are not listed'),
    examples: [['stellwerk hosts disk web1', 'Find out why web1 has no room.']],
  });
}
