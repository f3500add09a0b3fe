import { randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, Option } from 'commander';
import type { LinkAnswer } from '../../../agent/datacenters/routes.ts';
import type { LinkChange } from '../../../agent/datacenters/settings.ts';
import { datacenterName } from '../../../agent/options/values.ts';
import type { Overview } from '../../../agent/overview/api.ts';
import { joinAddr, splitAddr } from '../../../base/address.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { accepted } from '../../../client/agent.ts';
import { exits } from '../../../client/exits.ts';
import { type DatacentersView, datacentersPath } from '../../../datacenters/api.ts';
import { askSecret } from '../../host/setup/ask.ts';
import { type RemoteOptions, withRemoteOptions } from '../../remote/options.ts';
import { onCluster, type Session } from '../../remote/session.ts';
import { datacenterLines } from './text.ts';

interface LinkOptions extends RemoteOptions {
  readonly join?: readonly string[];
  readonly leave?: readonly string[];
  readonly forget?: readonly string[];
  readonly askKey?: boolean;
  readonly newKey?: boolean;
  readonly dropOldKeys?: boolean;
  readonly printKey?: boolean;
  readonly off?: boolean;
}

const usualPort = 8383;
/** Longer than an attempt to connect. */
const waitMs = 15_000;
const preference = 'this-host';

export function linkCommand(): Command {
  const command = new Command('stellwerk link')
    .description('Link this cluster to other data centres. The settings reach all hosts; without arguments, print them')
    .argument('[name]', 'name of this data centre, such as fra', datacenterName)
    .option('--join <host...>', `hosts of another data centre: HOST or HOST:PORT (default port: ${usualPort})`)
    .option('--leave <host...>', 'stop connecting to these addresses')
    .option('--forget <name...>', 'stop listing and replacing a data centre while it is silent')
    .option('--ask-key', 'ask for a key and use it; the previous keys are still accepted')
    .addOption(
      new Option('--new-key', 'create a key and use it; the previous keys are still accepted').conflicts('askKey'),
    )
    .option('--drop-old-keys', 'accept only the newest key')
    .option('--print-key', 'print only the newest key')
    .addOption(
      new Option('--off', 'close all links, and delete the name and the keys').conflicts(['join', 'askKey', 'newKey']),
    );
  withRemoteOptions(command, { preference }).action((name: string | undefined, options: LinkOptions) =>
    onCluster('link', options, (session) => link(session, name, options), preference),
  );
  return withNotes(command, {
    text: [
      'If this data centre has no key yet, --join asks for that of the other one, or reads it from standard input.',
    ],
    exitStatus: [
      ['0', 'done'],
      ['1', 'the agent refused the request'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
      ['4', 'the settings are stored, but a majority has not confirmed them, or --join has reached no data centre yet'],
    ],
    examples: [
      ['stellwerk link fra', 'Name this data centre, and print the key and the command for the others.'],
      ['stellwerk link ams --join fra1.example.org fra2.example.org', 'Name this one and link it to fra.'],
    ],
  });
}

function withPort(host: string): string {
  if (isIP(host) !== 0) return joinAddr(host, usualPort);
  return /:\d+$/.test(host) ? host : `${host}:${usualPort}`;
}

async function link(session: Session, name: string | undefined, options: LinkOptions): Promise<number> {
  const { cluster: client } = session;
  const change = async (body: LinkChange) => accepted(await client.post('/v1/link', body)) as LinkAnswer;
  const view = async () => accepted(await client.get(datacentersPath)) as DatacentersView;
  const { join, leave, forget, dropOldKeys, off } = options;
  const before = await change({});
  const reachedBefore = reached(await view());
  const asksKey = options.askKey || (join !== undefined && before.keys.length === 0 && before.byOptions === null);
  const newKey = options.newKey ? randomBytes(32).toString('hex') : undefined;
  const key = asksKey ? await askSecret('Key of the other data centre: ') : newKey;
  const after = await change({
    name,
    key,
    dropOldKeys,
    forget,
    off,
    join: join?.map(withPort),
    leave: leave?.map(withPort),
  });
  if (after.untold.length > 0) process.stderr.write(`Not reachable, and updated later: ${after.untold.join(', ')}\n`);
  // JSON has a key only where the text shows it.
  const print = (facts: object, lines: readonly string[]): number => {
    const { keys, ...settings } = after;
    session.print({ ...settings, keyCount: keys.length, ...facts }, ...lines);
    return exits.fine;
  };
  if (options.printKey) {
    if (after.keys.length === 0) throw new Error('stellwerk link has stored no key in this data centre');
    return print({ key: after.keys[0] }, [after.keys[0] ?? '']);
  }
  if ((after.byOptions ?? after.name) === null)
    return print({}, ['This cluster is not linked. To begin: stellwerk link NAME']);
  if (newKey !== undefined) return print({ key: newKey }, rotationLines(newKey));
  if (before.name === null && after.name !== null && join === undefined)
    return print({ key: after.keys[0] }, firstLines(after, accepted(await client.get('/v1/overview')) as Overview));
  let now = await view();
  const awaitsSite = join !== undefined && (reachedBefore === 0 || after.targets.length > before.targets.length);
  const isDone = (): boolean => !awaitsSite || reached(now) > reachedBefore;
  for (const endMs = performance.now() + waitMs; !isDone() && performance.now() < endMs; now = await view())
    await sleep(500);
  print({ datacenters: now }, [
    settingsLine(after),
    '',
    ...datacenterLines(now),
    ...now.problems.map((problem) => `problem: ${problem}`),
  ]);
  if (join === undefined || now.sites.some(({ state }) => state === 'reachable' || state === 'leaderless'))
    return exits.fine;
  process.stderr.write(
    'No data centre is reachable yet; the leader keeps trying. To correct the key: stellwerk link --ask-key --drop-old-keys\n',
  );
  return exits.partly;
}

function reached({ sites }: DatacentersView): number {
  return sites.filter(({ state, figures }) => state === 'reachable' && figures !== null).length;
}

function settingsLine({ byOptions, name, targets, keys }: LinkAnswer): string {
  if (byOptions !== null) return `The options of the agent name this data centre ${byOptions}.`;
  const dials = targets.length === 0 ? 'waits for others to connect' : `connects to ${targets.join(', ')}`;
  return `This data centre is ${name}. It ${dials}.${keys.length > 1 ? ` It accepts ${keys.length} keys.` : ''}`;
}

function firstLines({ name, keys, port }: LinkAnswer, { nodes }: Overview): readonly string[] {
  const hosts = nodes.slice(0, 3).flatMap(({ addr }) => splitAddr(addr)?.host ?? []);
  return [
    `This data centre is ${name}. Allow TCP port ${port} from the others. On one host of each, run:`,
    '',
    `  stellwerk link NAME --join ${hosts.map((host) => (port === usualPort ? host : joinAddr(host, port))).join(' ')}`,
    '',
    'Use public addresses if it cannot reach these. The command asks for this key; keep it secret:',
    '',
    `  ${keys[0]}`,
  ];
}

function rotationLines(key: string): readonly string[] {
  return [
    'In every other data centre, run stellwerk link --ask-key and enter this key:',
    '',
    `  ${key}`,
    '',
    'Then run in all of them: stellwerk link --drop-old-keys',
  ];
}
