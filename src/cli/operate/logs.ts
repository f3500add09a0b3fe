import { Command, InvalidArgumentError } from 'commander';
import { type LogAnswer, type LogLine, mostLines } from '../../agent/logs/api.ts';
import { withNotes } from '../../base/command-notes.ts';
import { attempt, type ConnectionOptions, connect, exits, secretFor, withConnection } from './connection.ts';
import { duration } from './duration-option.ts';

interface LogsOptions extends ConnectionOptions {
  readonly follow: boolean;
  readonly lines: number;
  /** ms */
  readonly since?: number;
  readonly json: boolean;
}

export function logsCommand(): Command {
  const command = new Command('stellwerk logs')
    .description('Print the output of containers on all hosts, with host and instance in front of each line')
    .argument('<name>', 'SANDBOX, SANDBOX/PROCESS or SANDBOX/PROCESS.N')
    .option('-f, --follow', 'continue with new lines until interrupted', false)
    .option('-n, --lines <number>', `number of lines to begin with, at most ${mostLines}`, count, 100)
    .option('--since <duration>', 'only lines newer than this, such as 10m or 2h', duration)
    .option('--json', 'print each line as a JSON object: time in ms since 1970, host, instance, text', false)
    .action((name: string, options: LogsOptions) =>
      attempt('logs', () => (options.follow ? follow(name, options) : last(name, options))),
    );
  return withNotes(withConnection(command), {
    text: ['Programs may print secrets. Therefore this needs a token with the role act or admin, on every host.'],
    exitStatus: [
      ['0', 'success'],
      ['1', 'there is no such container, or the agent refused the request'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
    ],
    examples: [
      ['stellwerk logs shop -f', 'Follow all containers of the sandbox "shop".'],
      ['stellwerk logs shop/web.0 --since 1h', 'Print what the instance has written within an hour.'],
    ],
  });
}

function count(text: string): number {
  const number = Number(text);
  if (/^\d+$/.test(text) && number <= mostLines) return number;
  throw new InvalidArgumentError(`Expected a number up to ${mostLines}.`);
}

async function last(name: string, options: LogsOptions): Promise<number> {
  const { errorOf } = await import('../../verwalter/commands/client.ts');
  const since = options.since === undefined ? null : Date.now() - options.since;
  const path = name.split('/').map(encodeURIComponent).join('/');
  const reply = await connect(options).get(`/v1/logs/${path}?${queryOf(options.lines, since)}`);
  if (reply.status !== 200) throw new Error(errorOf(reply));
  print(reply.value as LogAnswer, options.json);
  return exits.fine;
}

function queryOf(lines: number, since: number | null): URLSearchParams {
  return new URLSearchParams({ lines: `${lines}`, ...(since === null ? {} : { since: `${since}` }) });
}

async function follow(name: string, options: LogsOptions): Promise<number> {
  const { followLogs } = await import('./follow-logs.ts');
  const { agentUrl } = await import('../../verwalter/commands/client.ts');
  await followLogs({
    url: agentUrl(options.to),
    secret: secretFor(options),
    queryOf(since) {
      const query = queryOf(options.lines, options.since === undefined ? null : Date.now() - options.since);
      if (since !== null) for (const [key, value] of queryOf(mostLines, since)) query.set(key, value);
      query.set('name', name);
      return query;
    },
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
  return `${host}${instance === null ? '' : ` ${instance}`}: ${isTerminal ? harmless(text) : text}`;
}

/** Removes terminal control sequences, except colours. */
export function harmless(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is removed
  const clean = text.replace(/(\x1b\[[\d;]*m)|\x1b\[[\d;?]*[@-~]|[\x00-\x08\x0a-\x1f\x7f-\x9f]/g, '$1');
  return clean.includes('\x1b') ? `${clean}\x1b[0m` : clean;
}
