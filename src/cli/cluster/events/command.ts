import { Command, InvalidArgumentError } from 'commander';
import { eventKinds, maxEvents, usualEvents } from '../../../agent/events/api.ts';
import { appNames } from '../../../apps/deployment/cluster/requests.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { call } from '../../../client/call.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import { suggestion } from '../../../config/suggest.ts';
import { plain, plainText } from '../../../terminal/plain.ts';
import { type StageOptions, withStage } from '../../apps/stage-option.ts';
import { type RemoteOptions, withRemoteOptions } from '../../remote/options.ts';
import { checkPeriod, type PeriodOptions, sinceTime, untilTime } from '../../remote/period-options.ts';
import { onCluster, type Session } from '../../remote/session.ts';
import { timeForms } from '../../remote/time-range.ts';
import { eventLines } from './text.ts';

interface EventsOptions extends RemoteOptions, PeriodOptions, StageOptions {
  readonly app?: string;
  readonly host?: string;
  readonly kind?: readonly string[];
  readonly limit: number;
  readonly all: boolean;
}

export function eventsCommand(): Command {
  const command = withStage(new Command('stellwerk events'))
    .description('Print what has happened: deployments, scaling, kills, lost hosts, certificates and problems')
    .argument(
      '[app]',
      'only the events of this app, and lost and returned hosts (default: on a terminal that of the project folder, otherwise all)',
    )
    .option('--all', 'all events, also in a project folder', false)
    .option('--app <app>', 'the same as the argument')
    .option('--host <host>', 'only the events of this host')
    .option('--since <time>', `only events from this time on: ${timeForms}`, sinceTime)
    .option('--until <time>', 'only events up to this time', untilTime)
    .option('--kind <kinds>', 'only these kinds, such as deploy,rollback', kinds)
    .option('-n, --limit <number>', `number of the newest events to print, at most ${maxEvents}`, count, usualEvents)
    .action((app: string | undefined, options: EventsOptions) =>
      onCluster('events', options, (session) => list(session, app, options)),
    );
  return withNotes(withRemoteOptions(command, { json: 'print the answer of GET /v1/events' }), {
    text: ['Times are those of this machine. Each host keeps the events of the whole cluster for at least 30 days.'],
    exitStatus: [
      ['0', 'success'],
      ['1', 'the agent refused the request'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
    ],
    examples: [
      ['stellwerk events --since 22:00 --until 07:00', 'Find out what happened last night.'],
      ['stellwerk events shop --kind deploy,rollback', 'List the releases of an app with their changes.'],
    ],
  });
}

function count(text: string): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= maxEvents) return Number(text);
  throw new InvalidArgumentError(`Expected a number from 1 to ${maxEvents}.`);
}

function kinds(text: string): readonly string[] {
  const given = text.split(',');
  if (given.every((each) => eventKinds.some((kind) => kind === each))) return given;
  throw new InvalidArgumentError(`Expected some of ${eventKinds.join(', ')}.`);
}

async function list(
  { cluster, appOr, ownApp }: Session,
  named: string | undefined,
  options: EventsOptions,
): Promise<number> {
  const { app: given = named, host, since, until, kind, limit } = options;
  if (named !== undefined && given !== named) throw new UsageError(`name one app, not both ${named} and ${given}`);
  // Scripts have always got all events.
  const isNarrowed =
    (given ?? host ?? options.stage) === undefined && !options.all && !options.json && process.stdout.isTTY;
  const own = isNarrowed ? await ownApp() : null;
  const app = own ?? (options.stage === undefined ? given : await appOr(given));
  checkPeriod(options);
  const answer = await call(cluster, 'GET /v1/events', {
    query: { app, host, since, until, limit, kind: kind?.join(',') },
  });
  if (options.json) {
    process.stdout.write(`${JSON.stringify(answer)}\n`);
    return exits.fine;
  }
  const notes = [...answer.notes];
  if (own !== null) notes.push(`These are the events of ${own}. For the whole cluster, add --all.`);
  if (answer.more) notes.push('There are older events. To see them, use --limit or --until.');
  if (app !== undefined && !answer.events.some((event) => event.app === app)) {
    const names = await appNames(cluster);
    if (!names.includes(app)) notes.push(`there is no app "${app}"${suggestion(app, names)}`);
  }
  if (answer.events.length === 0) notes.push('no event matches');
  else process.stdout.write(plainText(eventLines(answer.events)));
  for (const note of notes) process.stderr.write(`stellwerk events: ${plain(note)}\n`);
  return exits.fine;
}
