import { Command, InvalidArgumentError, Option } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import type { Range } from '../../../cantal/top/answer.ts';
import { type Resource, resources } from '../../../cantal/top/record.ts';
import { call } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { attempt, exits } from '../../../client/exits.ts';
import { type RemoteOptions, withRemoteOptions } from '../../remote/options.ts';
import { inSession } from '../../remote/session.ts';
import { rangeOf } from '../../remote/time-range.ts';

interface TopOptions extends RemoteOptions {
  readonly at?: Range;
  readonly by: Resource;
  readonly lines: number;
}

const preference = 'announced-project';

/** `cantal top`. */
export function topCommand(): Command {
  const command = new Command('top')
    .description('Print the top resource consumers, now or at a time in the last hour, even exited ones')
    .option(
      '--at <time>',
      'local time such as 12:03, which is the whole minute, or 12:03:10; or a duration ago: 10m',
      at,
    )
    .addOption(new Option('--by <resource>', 'what to compare').choices(resources).default('memory'))
    .option('-n, --lines <number>', 'number of processes, at most 100', count, 10)
    .action((options: TopOptions) =>
      attempt('top', () => inSession(options, ({ cluster }) => run(cluster, options), preference, false), 'cantal'),
    );
  return withNotes(withRemoteOptions(command, { preference, json: 'print the answer of GET /v1/top' }), {
    text: [
      'The agent records the largest consumers every 10 s and keeps them for an hour. A shorter-lived process may be missing.',
    ],
    exitStatus: [
      ['0', 'success'],
      ['1', 'nothing is recorded for this time, or the agent refused the request'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
    ],
    examples: [
      ['cantal top --at 12:03', 'Show what used the memory at 12:03.'],
      ['cantal top --by cpu --at 10m --to n2', 'Show what used the processors of the host n2 ten minutes ago.'],
    ],
  });
}

function at(text: string): Range {
  const found = rangeOf(text, Date.now());
  if ('problem' in found) throw new InvalidArgumentError(found.problem);
  return found;
}

function count(text: string): number {
  if (/^\d{1,3}$/.test(text) && Number(text) >= 1 && Number(text) <= 100) return Number(text);
  throw new InvalidArgumentError('Expected a number from 1 to 100.');
}

async function run(cluster: Cluster, { at: range, by, lines, json }: TopOptions): Promise<number> {
  const answer = await call(cluster, 'GET /v1/top', { query: { by, limit: lines, ...range } });
  if (json) process.stdout.write(`${JSON.stringify(answer)}\n`);
  else {
    const { topText } = await import('./text.ts');
    process.stdout.write(topText(answer, process.stdout.isTTY ? process.stdout.columns : null));
  }
  return exits.fine;
}
