import { isIPv4 } from 'node:net';
import { Command } from 'commander';
import { allApps, sendAction } from '../../apps/deployment/cluster/requests.ts';
import { type ConnectionsView, dataSourceIn, processOfEntry, targetAppOf } from '../../apps/model/connections.ts';
import { withNotes } from '../../base/command-notes.ts';
import { call } from '../../client/call.ts';
import { exits } from '../../client/exits.ts';
import { suggestion } from '../../config/suggest.ts';
import { aligned } from '../../terminal/table.ts';
import { warn } from '../../terminal/tell.ts';
import { type RemoteOptions, withRemoteOptions } from '../remote/options.ts';
import { onCluster, type Session } from '../remote/session.ts';
import { exitStatus } from './commands.ts';

export function connectionsCommand(): Command {
  const listing = withRemoteOptions(
    new Command('list')
      .description('List what apps reach, and what is allowed or revoked')
      .argument('[app]', 'only the connections from and to this app'),
  ).action((app: string | undefined, options: RemoteOptions) =>
    onCluster('connections list', options, (session) => list(session, app)),
  );
  const command = new Command('stellwerk connections')
    .description('List, allow and revoke the connections that apps ask for with "reaches"')
    .addCommand(withNotes(listing, { exitStatus: exitStatus('success') }), { isDefault: true })
    .addCommand(deciding('allow', 'Let an app reach a target, whoever deploys it'))
    .addCommand(deciding('revoke', 'Refuse new connections of an app to a target, until it is allowed again'));
  return withNotes(command, {
    text: [
      'A deployment may add a process of another app to "reaches" if the person may act on that app too, and a network if the person may act on all apps. Otherwise the connection must be allowed first.',
      'A process needs the right to act on its app. A network and data:APP need an administrator.',
    ],
    examples: [
      ['stellwerk connections allow blog shop/db', 'Let blog name shop/db in "reaches".'],
      ['stellwerk connections allow shop_ 10.0.3.0/24', 'Let all stages of shop reach this network.'],
      ['stellwerk connections allow shop_ data:shop_staging', 'Let them start with a copy of the data of staging.'],
    ],
  });
}

function deciding(name: 'allow' | 'revoke', description: string): Command {
  const command = withRemoteOptions(
    new Command(name)
      .description(description)
      .argument('<app>', 'the app that connects; NAME_ stands for all stages of NAME')
      .argument('<target>', 'APP/PROCESS without a port, or a network; or data:APP, for "data-from" of stages'),
  ).action((app: string, target: string, options: RemoteOptions) =>
    onCluster(`connections ${name}`, options, (session) =>
      decide(session, app, isIPv4(target) ? `${target}/32` : target, name === 'allow'),
    ),
  );
  return withNotes(command, { exitStatus: exitStatus('done') });
}

async function connectionsOf({ cluster }: Session): Promise<ConnectionsView['connections']> {
  return (await call(cluster, 'GET /v1/connections')).connections;
}

async function list(session: Session, only: string | undefined): Promise<number> {
  const connections = (await connectionsOf(session)).filter(
    ({ app, target }) => only === undefined || only === app || only === (targetAppOf(target) ?? dataSourceIn(target)),
  );
  const words = { open: 'open', allowed: 'allowed, not in use', revoked: 'revoked', ended: 'ended, target removed' };
  const rows = connections.map(({ app, target, state, by }) => [
    app,
    target,
    dataSourceIn(target) === null ? words[state] : state,
    by ?? '',
  ]);
  const none = only === undefined ? 'No app reaches another app or a network.' : `${only} has no connections.`;
  session.print(
    { connections },
    ...(rows.length === 0 ? [none] : aligned([['APP', 'TARGET', 'STATE', 'BY'], ...rows])),
  );
  return exits.fine;
}

interface KnownApp {
  readonly name: string;
  readonly release: number | null;
  readonly processes: readonly { readonly name: string }[];
}

/**
 * Throws for a process that a serving app lacks. An unknown app is only a warning, which is returned: it may need the
 * permission for its first deployment, or be hidden from this person.
 */
export function checkNames(apps: readonly KnownApp[], app: string, target: string): readonly string[] {
  const owner = apps.find(({ name }) => name === targetAppOf(target));
  if (owner !== undefined && owner.release !== null) {
    const [process, known] = [target.slice(owner.name.length + 1), owner.processes.map(({ name }) => name)];
    if (!known.includes(process))
      throw new Error(
        `${owner.name} has no process "${process}"${suggestion(process, known)}\nIt has: ${known.join(', ') || 'none'}`,
      );
  }
  const names = apps.map(({ name }) => name);
  return [app.replace(/_$/, ''), targetAppOf(target) ?? dataSourceIn(target)].flatMap((name) =>
    name === null || names.includes(name)
      ? []
      : `"${name}" is not among the apps that you see (${names.join(', ') || 'none'})${suggestion(name, names)}`,
  );
}

async function decide(session: Session, app: string, target: string, allowed: boolean): Promise<number> {
  const process = processOfEntry(target);
  if (targetAppOf(target) !== null && process !== target)
    throw new Error(`a decision covers all ports of a process. Write ${process} instead of ${target}`);
  const known = await connectionsOf(session);
  // A mistyped name would leave the connection open.
  const isMeant = (name: string): boolean => name === app || (app.endsWith('_') && name.startsWith(app));
  const isKnown = known.some((each) => isMeant(each.app) && each.target === target);
  if (!allowed && !isKnown)
    throw new Error(`${app} has no connection to ${target}. To list them:  stellwerk connections`);
  const warnings = isKnown ? [] : checkNames(await allApps(session.cluster), app, target);
  await sendAction(session.cluster, targetAppOf(target) ?? 'hosts', { action: 'connection', app, target, allowed });
  for (const text of warnings) warn(text);
  session.print({ app, target, allowed }, decisionText(app, target, allowed));
  return exits.fine;
}

function decisionText(app: string, target: string, allowed: boolean): string {
  const source = dataSourceIn(target);
  if (source !== null)
    return allowed
      ? `${app} may copy the data of ${source}. Whoever can deploy there can now read that data.`
      : `${app} may no longer copy the data of ${source}. Existing copies stay.`;
  return allowed
    ? `${app} may reach ${target}, if its "reaches" names that.`
    : `${app} can open no new connections to ${target}. To end the open ones, restart it.`;
}
