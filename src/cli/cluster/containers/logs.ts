import { Command, InvalidArgumentError, Option } from 'commander';
import { type LogAnswer, type LogLine, mostLines } from '../../../agent/logs/api.ts';
import { appInstanceOf } from '../../../agent/logs/name.ts';
import { appOfSandbox, sandboxOf } from '../../../apps/model/names.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { accepted } from '../../../client/agent.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { exits } from '../../../client/exits.ts';
import { releaseNumber } from '../../apps/arguments.ts';
import { appNames } from '../../apps/requests.ts';
import { duration } from '../../remote/duration-option.ts';
import { type RemoteOptions, withRemoteOptions } from '../../remote/options.ts';
import { onCluster } from '../../remote/session.ts';

interface LogsOptions extends RemoteOptions {
  readonly follow: boolean;
  readonly lines: number;
  /** ms */
  readonly since?: number;
  readonly release?: number;
  readonly requests: boolean;
}

export function logsCommand(): Command {
  const command = new Command('stellwerk logs')
    .description('Print the output of containers on all hosts, with host and instance in front of each line')
    .argument('[name]', 'APP[/PROCESS[.N]] or SANDBOX[/PROCESS[.N]] (default: the app of the project folder)')
    .option('-f, --follow', 'continue with new lines until interrupted', false)
    .option('-n, --lines <number>', `number of lines to begin with, at most ${mostLines}`, count, 100)
    .option('--since <duration>', 'only lines newer than this, such as 10m or 2h', duration)
    .option('--release <rN>', 'only the instances of this release of the app, also ended ones', releaseNumber)
    .addOption(
      new Option('--requests', 'the requests that the routers have logged for the app')
        .default(false)
        .conflicts('release'),
    )
    .action((named: string | undefined, options: LogsOptions) =>
      onCluster('logs', options, async ({ cluster, appOr }) => {
        const name = await appOr(named);
        const isApp = (await appNames(cluster)).includes(name.split('/')[0] ?? '');
        return (options.follow ? follow : last)(cluster, isApp ? sandboxOf(name) : name, options);
      }),
    );
  const json = 'print each line as a JSON object: time in ms since 1970, host, instance, text';
  return withNotes(withRemoteOptions(command, { json }), {
    text: ['Programs may print secrets. Therefore this needs a token with the role act or admin, on every host.'],
    exitStatus: [
      ['0', 'success'],
      ['1', 'there is no such container, or the agent refused the request'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
    ],
    examples: [
      ['stellwerk logs shop -f', 'Follow all containers of the app or sandbox "shop".'],
      ['stellwerk logs shop --release r8', 'Find out why release 8 has failed.'],
      ['stellwerk logs shop/web.0 --since 1h', 'Print what the instance has written within an hour.'],
    ],
  });
}

function count(text: string): number {
  const number = Number(text);
  if (/^\d+$/.test(text) && number <= mostLines) return number;
  throw new InvalidArgumentError(`Expected a number up to ${mostLines}.`);
}

async function last(cluster: Cluster, name: string, options: LogsOptions): Promise<number> {
  const path = name.split('/').map(encodeURIComponent).join('/');
  const answer = accepted(await cluster.get(`/v1/logs/${path}?${queryOf(options, null)}`)) as LogAnswer;
  print(answer, options.json);
  // The agent accepts any process and release of an app, because it may have ended or be about to start.
  if (answer.lines.length === 0 && appOfSandbox(name) !== null)
    process.stderr.write('stellwerk logs: no line matches\n');
  return exits.fine;
}

/** `resumeAt`: the time at which an interrupted stream continues. */
function queryOf({ lines, since, release, requests }: LogsOptions, resumeAt: number | null): URLSearchParams {
  const query = new URLSearchParams({ lines: `${resumeAt === null ? lines : mostLines}` });
  const from = resumeAt ?? (since === undefined ? null : Date.now() - since);
  if (from !== null) query.set('since', `${from}`);
  if (release !== undefined) query.set('release', `${release}`);
  if (requests) query.set('requests', '1');
  return query;
}

async function follow(cluster: Cluster, name: string, options: LogsOptions): Promise<number> {
  const { followLogs } = await import('./follow-logs.ts');
  await followLogs({
    cluster,
    queryOf: (since) => new URLSearchParams([...queryOf(options, since), ['name', name]]),
    print: (answer) => print(answer, options.json),
    warn: (text) => void process.stderr.write(`stellwerk logs: ${text}\n`),
  });
  return exits.fine;
}

function print({ lines, notes }: LogAnswer, json: boolean): void {
  for (const { host, text } of notes) process.stderr.write(`stellwerk logs: ${host}: ${text}\n`);
  const isTerminal = process.stdout.isTTY === true;
  const format = json ? (line: LogLine) => JSON.stringify(line) : (line: LogLine) => lineOf(line, isTerminal);
  if (lines.length > 0) process.stdout.write(lines.map((line) => `${format(line)}\n`).join(''));
}

function lineOf({ host, instance, text }: LogLine, isTerminal: boolean): string {
  return `${host}${instance === null ? '' : ` ${shortName(instance)}`}: ${isTerminal ? harmless(text) : text}`;
}

/** `web.2` for an instance of an app, and `web` for its requests. */
function shortName(instance: string): string {
  const name = appInstanceOf(instance);
  if (name !== null) return `${name.process}.${name.instance}`;
  return appOfSandbox(instance)?.split('/')[1] ?? instance;
}

/** Removes terminal control sequences, except colours. */
export function harmless(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is removed
  const clean = text.replace(/(\x1b\[[\d;]*m)|\x1b\[[\d;?]*[@-~]|[\x00-\x08\x0a-\x1f\x7f-\x9f]/g, '$1');
  return clean.includes('\x1b') ? `${clean}\x1b[0m` : clean;
}
