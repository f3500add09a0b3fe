import { Command, Option } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { type Severity, severities } from '../../../base/severity.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { nameOf, noun } from '../../../cli/program/noun.ts';
import { type RemoteOptions, withRemoteOptions } from '../../../cli/remote/options.ts';
import { onCluster, type Session } from '../../../cli/remote/session.ts';
import { call } from '../../../client/call.ts';
import { exits, UsageError, unconfirmedExit } from '../../../client/exits.ts';
import { askLine, canAsk } from '../../../terminal/ask.ts';
import { aligned } from '../../../terminal/table.ts';
import type { StoredReceiver } from '../api.ts';
import type { Links } from '../links.ts';
import { checkedKind, type ReceiverKind, receiverKinds } from '../receivers/address.ts';
import { sealTarget } from '../receivers/sealing.ts';

interface AddOptions extends RemoteOptions {
  readonly name?: string;
  readonly format?: ReceiverKind;
  readonly heartbeat: boolean;
  readonly minSeverity: Severity;
  readonly deployments: boolean;
  readonly output: boolean;
  readonly test: boolean;
  readonly caFile?: string;
}

/** A mail server may take 10 s for each of several steps. */
const timeoutMs = 60_000;
const maxRootsLength = 12 * 1024;
const failures = [
  ['2', 'wrong options'],
  ['3', 'no agent answered'],
] as const;

function subcommand(name: string, description: string): Command {
  return withRemoteOptions(new Command(name).description(description));
}

export function receiversCommand(): Command {
  const add: Command = subcommand('add', 'Send a test message to a receiver, and store it for the cluster')
    .argument('[url]', 'of the receiver (default: standard input, which keeps it out of the history of the shell)')
    .option('--name <name>', 'its name; replaces a receiver of this name (default: its format)')
    .addOption(new Option('--format <format>', 'if the URL does not show it').choices(receiverKinds))
    .addOption(
      new Option('--heartbeat', 'send no messages, but request the URL every minute')
        .default(false)
        .conflicts('format'),
    )
    .addOption(
      new Option('--min-severity <severity>', 'send no less serious problems').choices(severities).default('warning'),
    )
    .option('--deployments', 'also announce deployments and rollbacks', false)
    .option('--no-output', 'leave out the last output of a failing program')
    .option('--ca-file <file>', 'root certificate of a mail server, in PEM format')
    .option('--no-test', 'store it without a test message')
    .action((url: string | undefined, options: AddOptions) =>
      onCluster(nameOf(add), options, (session) => addReceiver(session, url, options)),
    );
  withNotes(add, {
    text: [
      'The URLs of Slack, Discord, ntfy, Telegram, Google Chat and SMTP get the format of their service. Any other URL is a plain webhook. The command needs an administrator, and seals the URL before it leaves this machine. Adding a URL again replaces its settings.',
    ],
    exitStatus: [
      ['0', 'the receiver is stored'],
      ['1', 'the agent or the receiver refused'],
      ...failures,
      ['4', unconfirmedExit],
    ],
    examples: [
      [
        'stellwerk receivers add https://hooks.slack.com/services/T0/B0/SECRET --deployments',
        'Problems and deployments in Slack.',
      ],
      [
        "stellwerk receivers add 'https://api.telegram.org/bot123:TOKEN/sendMessage?chat_id=456'",
        'A chat of Telegram.',
      ],
      [
        "stellwerk receivers add 'smtp://USER:PASSWORD@mail.example.com?to=ops@example.com'",
        'Mail, with STARTTLS on port 587.',
      ],
      [
        'stellwerk receivers add --heartbeat https://hc-ping.com/SECRET',
        'Let a service notice that the cluster is down.',
      ],
    ],
  });

  const listing: Command = subcommand('list', 'List the receivers of the cluster, with their errors').action(
    (options: RemoteOptions) => onCluster(nameOf(listing), options, list),
  );
  const remove: Command = subcommand('remove', 'Remove a receiver')
    .argument('<name>', 'as "stellwerk receivers list" prints it')
    .action((name: string, options: RemoteOptions) =>
      onCluster(nameOf(remove), options, async ({ cluster, print }) => {
        print(
          told(await call(cluster, 'POST /v1/notify', { body: { name, remove: true }, timeoutMs })),
          `The receiver ${name} is removed.`,
        );
        return exits.fine;
      }),
    );
  const test: Command = subcommand('test', 'Send a test message')
    .argument('[name]', 'of a receiver (default: all, also those in the files of the host that is asked)')
    .action((name: string | undefined, options: RemoteOptions) =>
      onCluster(nameOf(test), options, (session) => testReceivers(session, name)),
    );
  withNotes(test, {
    exitStatus: [['0', 'all have accepted it'], ['1', 'a receiver or the agent refused'], ...failures],
  });
  const link: Command = subcommand('link', 'Set or print the address of the web UI that notifications link to')
    .argument('[url]', 'such as https://stellwerk.example.com')
    .option('--remove', 'link to the published web UI, or else to the host that sends a notification', false)
    .action((url: string | undefined, options: RemoteOptions & { readonly remove: boolean }) => {
      if (options.remove && url !== undefined) link.error('error: expected either a URL or --remove');
      return onCluster(nameOf(link), options, (session) => setLink(session, options.remove ? null : url));
    });
  const description = 'Send the problems of the cluster to a chat, a phone or by mail';
  return noun('receivers', description, [listing, add, remove, test, link]);
}

function told<A extends { readonly untold: readonly string[] }>(answer: A): A {
  if (answer.untold.length > 0)
    process.stderr.write(`Not reached: ${answer.untold.join(', ')}. They get the change when they return.\n`);
  return answer;
}

async function addReceiver(
  { cluster, print }: Session,
  given: string | undefined,
  options: AddOptions,
): Promise<number> {
  const { name, minSeverity, deployments, output, test, caFile } = options;
  const url = (given ?? (canAsk() ? await askLine('URL (hidden): ', false) : readTextFile(0))).trim();
  const kind = kindOf(url, options);
  const roots = caFile === undefined ? {} : { roots: readRoots(caFile, kind) };
  const { publicKey, link } = await call(cluster, 'GET /v1/notify');
  if (publicKey === null) throw new Error('this host has no key for secrets; run there: stellwerk setup');
  const sealed = sealTarget({ url, ...roots }, publicKey);
  const body = { name, kind, sealed, minSeverity, deployments, output, test };
  const added = told(await call(cluster, 'POST /v1/notify', { body, timeoutMs }));
  if (!('origin' in added)) throw new Error('the agent has not stored the receiver');
  print(
    added,
    ...(test ? [`${added.origin} has accepted ${kind === 'heartbeat' ? 'a request' : 'a test message'}.`] : []),
    `The receiver ${added.name} is ${added.replaced ? 'replaced' : 'stored'}, with the format ${kind}.`,
    ...(kind === 'heartbeat'
      ? ['It gets a request every minute while any host runs.']
      : link.isChosen
        ? []
        : [linkText(link)]),
  );
  return exits.fine;
}

function kindOf(url: string, { heartbeat, format }: AddOptions): ReceiverKind {
  try {
    return checkedKind(url, heartbeat ? 'heartbeat' : format);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

function readRoots(file: string, kind: ReceiverKind): string {
  if (kind !== 'smtp')
    throw new UsageError('--ca-file is for SMTP; for HTTPS, add the certificate to the CA store of each host');
  const roots = readTextFile(file)
    .match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g)
    ?.join('\n');
  if (roots === undefined) throw new UsageError(`${file}: expected a certificate in PEM format`);
  if (roots.length > maxRootsLength)
    throw new UsageError(`${file}: too many certificates; give only that of the server's authority`);
  return roots;
}

function linkText({ base, isChosen }: Links): string {
  if (isChosen) return `Links point to ${base}`;
  return `Links point to the host that sends, such as ${base}. For HTTPS: stellwerk ui publish DOMAIN. For your own proxy: stellwerk receivers link URL`;
}

async function list({ cluster, print }: Session): Promise<number> {
  const { receivers, link } = await call(cluster, 'GET /v1/notify');
  const rows = receivers.map((each) => [each.name, each.kind, each.origin, contentText(each), each.error ?? '']);
  print(
    { receivers, link },
    ...(rows.length === 0
      ? ['The cluster has no receiver. Add one: stellwerk receivers add URL']
      : [...aligned([['NAME', 'FORMAT', 'SERVER', 'GETS', 'ERROR'], ...rows]), linkText(link)]),
  );
  return exits.fine;
}

function contentText({ kind, minSeverity, deployments, output }: StoredReceiver): string {
  if (kind === 'heartbeat') return 'a request every minute';
  const problems = { warning: 'all problems', error: 'errors', critical: 'critical problems' }[minSeverity];
  return `${problems}${output ? '' : ' without output'}${deployments ? ', deployments' : ''}`;
}

async function testReceivers({ cluster, print }: Session, name: string | undefined): Promise<number> {
  const { results } = await call(cluster, 'POST /v1/notify/test', { body: { name }, timeoutMs });
  print(
    { results },
    ...results.map((each) => `${each.name}: ${each.error === null ? 'accepted' : `failed: ${each.error}`}`),
  );
  return results.every(({ error }) => error === null) ? exits.fine : exits.notFine;
}

/** Undefined: only prints it. */
async function setLink({ cluster, print }: Session, url: string | null | undefined): Promise<number> {
  const { link } =
    url === undefined
      ? await call(cluster, 'GET /v1/notify')
      : told(await call(cluster, 'POST /v1/notify/link', { body: { url }, timeoutMs }));
  print({ link }, linkText(link));
  return exits.fine;
}
