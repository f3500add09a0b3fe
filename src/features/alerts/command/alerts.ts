import { Command, Option } from 'commander';
import { isCovered, type RebootPhase, rebootPhases, type Silence } from '../../../agent/problems/silence.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { timeText } from '../../../base/time-text.ts';
import { nameOf, noun } from '../../../cli/program/noun.ts';
import { duration } from '../../../cli/remote/duration-option.ts';
import { type RemoteOptions, withRemoteOptions } from '../../../cli/remote/options.ts';
import { onCluster, type Session } from '../../../cli/remote/session.ts';
import { call } from '../../../client/call.ts';
import { exits, unconfirmedExit } from '../../../client/exits.ts';
import { plain } from '../../../terminal/plain.ts';
import type { AlertsAnswer } from '../api.ts';
import { storedNameOf } from '../model/receiver-names.ts';

interface SilenceOptions extends RemoteOptions {
  readonly host?: string;
  readonly app?: string;
  readonly for: number;
  readonly reason?: string;
  readonly reboot?: RebootPhase;
  readonly undo: boolean;
}

const exitStatus = [
  ['0', 'success'],
  ['1', 'the agent refused the request'],
  ['2', 'wrong options'],
  ['3', 'no agent answered'],
] as const;

export function alertsCommand(): Command {
  const command = noun('alerts', 'List the alerts of the cluster, and silence them', [listCommand(), silenceCommand()]);
  return withNotes(command, {
    text: ['Without a verb, it takes the options of list: --to, --token-file, --as and --json.'],
    examples: [['stellwerk receivers add URL', 'Send the alerts to a chat, a phone or by mail.']],
  });
}

function listCommand(): Command {
  const preference = 'announced-project';
  const command: Command = new Command('list')
    .description('List the alerts, silences and receivers of the cluster')
    .action((options: RemoteOptions) =>
      onCluster(nameOf(command), options, (session) => list(session, options), preference),
    );
  const json = 'print the answer of GET /v1/alerts, which also has the rules';
  return withNotes(withRemoteOptions(command, { preference, json }), { exitStatus });
}

function silenceCommand(): Command {
  const preference = 'this-host';
  const command: Command = new Command('silence')
    .description('Suppress the notifications of an alert, a host or an app for a limited time')
    .argument('[kind]', 'name of the alert, as "stellwerk alerts" prints it (default: all alerts of --host or --app)')
    .option('--host <host>', 'only the alerts of this host')
    .option('--app <app>', 'only the alerts of this app')
    .option('--for <duration>', 'how long, at most 30 days (default: "1 hour")', duration, 3_600_000)
    .option('--reason <text>', 'why; shown to others')
    .addOption(new Option('--reboot <phase>', 'mark it as one of "hosts reboot"').choices(rebootPhases).hideHelp())
    .option('--undo', 'end the silence now', false)
    .action((kind: string | undefined, options: SilenceOptions) => {
      if ((kind ?? options.host ?? options.app) === undefined)
        command.error('error: name an alert, a --host or an --app');
      return onCluster(nameOf(command), options, (session) => silence(session, kind, options), preference);
    });
  return withNotes(withRemoteOptions(command, { preference }), {
    text: ['A silenced alert stays in the list of problems. If it still fires when the silence ends, it is sent then.'],
    exitStatus: [...exitStatus, ['4', unconfirmedExit]],
    examples: [
      ['stellwerk alerts silence disk-full --host db1 --for 2d', 'Wait for a larger disk.'],
      ['stellwerk alerts silence app-slow --app reports --for 8h', 'Accept slow requests during an import.'],
      ['stellwerk alerts silence --host web2 --reason "kernel update"', 'Send nothing about web2 for an hour.'],
    ],
  });
}

async function list({ cluster }: Session, { json }: RemoteOptions): Promise<number> {
  const answer = await call(cluster, 'GET /v1/alerts');
  process.stdout.write(`${json ? JSON.stringify(answer) : alertsText(answer)}\n`);
  return exits.fine;
}

async function silence(
  { cluster, print }: Session,
  kind: string | undefined,
  options: SilenceOptions,
): Promise<number> {
  const { host, app, reason, reboot, undo } = options;
  const { alerts } = await call(cluster, 'GET /v1/alerts');
  const scope = { kind, host, app };
  const { silence: made, untold } = await call(cluster, 'POST /v1/silence', {
    body: undo ? { ...scope, undo } : { ...scope, reason, reboot, for: `${options.for}ms` },
  });
  if (untold.length > 0)
    process.stderr.write(`Not reached: ${untold.join(', ')}. They get the change when they return.\n`);
  // The count reveals a mistyped name.
  const count = made === null ? 0 : alerts.filter((alert) => isCovered(alert, made)).length;
  print(
    { silence: made, matching: count, untold },
    ...(made === null
      ? ['The silence has ended.']
      : [`Silenced ${plain(silenceText(made))}`, `Matching alerts now: ${count}`]),
  );
  return exits.fine;
}

function silenceText({ kind, host, app, until, by, reason }: Silence): string {
  return `${kind ?? 'all alerts'}${app === undefined ? '' : ` of ${app}`} on ${host ?? 'all hosts'} until ${timeText(until)}, by ${by}${reason === '' ? '' : `: ${reason}`}`;
}

function alertsText({ alerts, silences, receivers, isPartial }: AlertsAnswer): string {
  const section = (title: string, lines: readonly string[], none = 'none'): string =>
    [`${title}:`, ...(lines.length === 0 ? [none] : lines).map((line) => `  ${plain(line)}`)].join('\n');
  const firing = alerts.map(
    ({ severity, kind, host, message, silencedUntil }) =>
      `${severity.padEnd(10)}${kind}${host === null ? '' : ` on ${host}`}${silencedUntil === null ? '' : ' (silenced)'}: ${message}`,
  );
  const targets = receivers.map(
    ({ file, origin, error }) => `${storedNameOf(file) ?? file}: ${origin}${error === null ? '' : `: ${error}`}`,
  );
  return [
    section('Alerts', firing),
    section('Silences', silences.map(silenceText)),
    section('Receivers', targets, isPartial ? 'not shown to you' : 'none; add one: stellwerk receivers add URL'),
  ].join('\n\n');
}
