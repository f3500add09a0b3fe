import { randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Overview } from '../../../agent/overview/api.ts';
import { joinAddr, splitAddr } from '../../../base/address.ts';
import { askSecret } from '../../../cli/host/setup/ask.ts';
import type { Session } from '../../../cli/remote/session.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import type { DatacentersView } from '../../../datacenters/api.ts';
import type { Answer, BodyOf } from '../../../http/endpoint.ts';
import { standbyLines, standbysOf } from './accept.ts';
import { datacenterLines } from './text.ts';

export interface LinkOptions {
  readonly join?: readonly string[];
  readonly leave?: readonly string[];
  readonly forget?: readonly string[];
  readonly askKey?: boolean;
  readonly newKey?: boolean;
  readonly dropOldKeys?: boolean;
  readonly printKey?: boolean;
  readonly off?: boolean;
}

export const usualPort = 8383;
/** Longer than an attempt to connect. */
const waitMs = 15_000;

function withPort(host: string): string {
  if (isIP(host) !== 0) return joinAddr(host, usualPort);
  return /:\d+$/.test(host) ? host : `${host}:${usualPort}`;
}

export async function link(session: Session, name: string | undefined, options: LinkOptions): Promise<number> {
  const { cluster: client } = session;
  const change = (body: BodyOf<'POST /v1/link'>) => call(client, 'POST /v1/link', { body });
  const view = () => call(client, 'GET /v1/datacenters');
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
    if (after.keys.length === 0) throw new Error('this site has no stored key');
    return print({ key: after.keys[0] }, [after.keys[0] ?? '']);
  }
  if ((after.byOptions ?? after.name) === null)
    return print({}, ['This cluster is not linked. To begin: stellwerk sites name NAME']);
  if (newKey !== undefined) return print({ key: newKey }, rotationLines(newKey));
  if (before.name === null && after.name !== null && join === undefined)
    return print({ key: after.keys[0] }, firstLines(after, await call(client, 'GET /v1/overview')));
  let now = await view();
  const awaitsSite = join !== undefined && (reachedBefore === 0 || after.targets.length > before.targets.length);
  const isDone = (): boolean => !awaitsSite || reached(now) > reachedBefore;
  for (const endMs = performance.now() + waitMs; !isDone() && performance.now() < endMs; now = await view())
    await sleep(500);
  const standbys = await standbysOf(client);
  print({ datacenters: now, ...(standbys && { standbys }) }, [
    settingsLine(after),
    '',
    ...datacenterLines(now),
    ...standbyLines(standbys, Date.now()),
    ...now.problems.map((problem) => `problem: ${problem}`),
  ]);
  if (join === undefined || now.sites.some(({ state }) => state === 'reachable' || state === 'leaderless'))
    return exits.fine;
  process.stderr.write(
    'No data centre is reachable yet; the leader keeps trying. To correct the key: stellwerk sites key --ask --drop-old\n',
  );
  return exits.partly;
}

function reached({ sites }: DatacentersView): number {
  return sites.filter(({ state, figures }) => state === 'reachable' && figures !== null).length;
}

function settingsLine({ byOptions, name, targets, keys }: Answer<'POST /v1/link'>): string {
  if (byOptions !== null) return `The options of the agent name this data centre ${byOptions}.`;
  const dials = targets.length === 0 ? 'waits for others to connect' : `connects to ${targets.join(', ')}`;
  return `This data centre is ${name}. It ${dials}.${keys.length > 1 ? ` It accepts ${keys.length} keys.` : ''}`;
}

function firstLines({ name, keys, port }: Answer<'POST /v1/link'>, { nodes }: Overview): readonly string[] {
  const hosts = nodes.slice(0, 3).flatMap(({ addr }) => splitAddr(addr)?.host ?? []);
  return [
    `This data centre is ${name}. Allow TCP port ${port} from the others. On one host of each, run:`,
    '',
    `  stellwerk sites join --name NAME ${hosts.map((host) => (port === usualPort ? host : joinAddr(host, port))).join(' ')}`,
    '',
    'Use public addresses if it cannot reach these. The command asks for this key; keep it secret:',
    '',
    `  ${keys[0]}`,
  ];
}

function rotationLines(key: string): readonly string[] {
  return [
    'In every other data centre, run stellwerk sites key --ask and enter this key:',
    '',
    `  ${key}`,
    '',
    'Then run in all of them: stellwerk sites key --drop-old',
  ];
}
