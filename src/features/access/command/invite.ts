import { Command, InvalidArgumentError } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { timeText } from '../../../base/time-text.ts';
import { nameOf } from '../../../cli/program/noun.ts';
import { type RemoteOptions, withRemoteOptions } from '../../../cli/remote/options.ts';
import { onCluster, type Session } from '../../../cli/remote/session.ts';
import { errorOf } from '../../../client/agent.ts';
import { ask } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';

interface InviteOptions extends RemoteOptions {
  readonly hosts: number;
}

const longestMs = 15_000;
const preference = 'this-host';

export function inviteCommand(): Command {
  const command: Command = withRemoteOptions(
    new Command('invite').description(
      'Print an invitation, with which a new host can join the cluster within an hour (stellwerk setup --join)',
    ),
    { preference },
  )
    .option('--hosts <n>', 'number of hosts that may join with it', hosts, 1)
    .action((options: InviteOptions) =>
      onCluster(nameOf(command), options, (session) => invite(session, options), preference),
    );
  return withNotes(command, {
    text: [
      'Only the invitation goes to standard output. Hosts ask for it when they join, or read it from standard input.',
    ],
    exitStatus: [
      ['0', 'printed'],
      ['1', 'refused'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
    ],
    examples: [['stellwerk hosts invite --hosts 2', 'Print an invitation for two hosts.']],
  });
}

function hosts(text: string): number {
  const count = Number(text);
  if (/^\d+$/.test(text) && count >= 1 && count <= 100) return count;
  throw new InvalidArgumentError('An invitation is for 1 to 100 hosts.');
}

async function invite({ cluster, print }: Session, options: InviteOptions): Promise<number> {
  const reply = await ask(cluster, 'POST /v1/invite', { body: { hosts: options.hosts }, timeoutMs: longestMs });
  if (!reply.ok) throw new Error(errorOf(reply));
  const { invitation, expires, untold } = reply.value;
  print({ invitation, hosts: options.hosts, expires, untold }, invitation);
  const count = options.hosts === 1 ? 'one host' : `${options.hosts} hosts`;
  const until = timeText(expires);
  process.stderr.write(`For ${count}, until ${until}. On the new host: stellwerk setup --join HOST\n`);
  if (untold.length > 0) {
    process.stderr.write(`These hosts do not know it yet; join through another one: ${untold.join(', ')}\n`);
  }
  return exits.fine;
}
