// `hosts check` and `hosts drain --plan`. Both only read.

import { Command } from 'commander';
import { overviewOf } from '../../../../agent/overview/client.ts';
import { allApps } from '../../../../apps/deployment/cluster/requests.ts';
import { type Forecast, forecastTimeoutMs, type Scenario } from '../../../../apps/forecast/api.ts';
import { empties, type Outlook, outlookOf, type Surroundings, survives } from '../../../../apps/forecast/outlook.ts';
import { lossVerdict } from '../../../../apps/forecast/outlook-text.ts';
import { withNotes } from '../../../../base/command-notes.ts';
import { answerOf, ask, callOrNull } from '../../../../client/call.ts';
import { clockOf } from '../../../../client/clock.ts';
import type { Cluster } from '../../../../client/cluster.ts';
import { exits } from '../../../../client/exits.ts';
import { poll } from '../../../../client/poll.ts';
import { type RemoteOptions, withRemoteOptions } from '../../../remote/options.ts';
import { onCluster, type Session } from '../../../remote/session.ts';
import type { DrainOptions } from '../drain.ts';
import { outlookLines } from './text.ts';

/** An election takes less. */
const leaderMs = 10_000;

export function checkCommand(): Command {
  const command = new Command('check')
    .description('Show for each host what would happen if it were lost now')
    .argument('[hosts...]', 'only these hosts (default: all)')
    .action((hosts: readonly string[], options: RemoteOptions) =>
      onCluster('hosts check', options, (session) => check(session, hosts)),
    );
  return withNotes(withRemoteOptions(command), {
    text: [
      'It shows what stops, what fits on no other host, which data is at risk and how old its copies are, and whether visitors and the majority remain. The leader runs its scheduler on a copy of the present input, so nothing changes.',
      'Each host is lost alone, and new instances are taken to start without a fault. The roles of your own scheduler are named, but not predicted.',
    ],
    exitStatus: [
      ['0', 'the cluster gets over the loss of each of these hosts by itself'],
      ['1', 'a loss would need an operator, a host is down already, or the agent refused the request'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
      ['4', 'no such loss was found, but a part of the answer is unknown'],
    ],
    examples: [
      ['stellwerk hosts check', 'Find the hosts that the cluster cannot do without.'],
      ['stellwerk hosts check web2 --json', 'Print the answer for web2 as JSON.'],
    ],
  });
}

async function check({ cluster, print }: Session, named: readonly string[]): Promise<number> {
  const { nodes } = await overviewOf(cluster);
  const all = [...new Set(nodes.map(({ hostname }) => hostname))].sort((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );
  const unknown = named.find((name) => !all.includes(name));
  if (unknown !== undefined) throw new Error(`no host is called ${unknown}; the cluster has ${all.join(', ')}`);
  const needed: string[] = [];
  let hasGaps = false;
  for (const host of named.length === 0 ? all : new Set(named)) {
    if (nodes.every(({ hostname, liveness }) => hostname !== host || liveness === 'dead')) {
      print({ host, isDown: true, survives: false }, `${host} is down already. See: stellwerk status`, '');
      needed.push(host);
      continue;
    }
    const outlook = await outlookFor(cluster, { host, event: 'loss' });
    const isSurvived = survives(outlook);
    const isUnknown = isSurvived && outlook.gaps.length > 0;
    const facts = { ...outlook, isDown: false, survives: isUnknown ? null : isSurvived };
    print(facts, `If ${host} is lost now, ${lossVerdict(outlook)}:`, ...outlookLines(outlook), '');
    if (!isSurvived) needed.push(host);
    hasGaps ||= isUnknown;
  }
  return needed.length > 0 ? exits.notFine : hasGaps ? exits.partly : exits.fine;
}

export async function planDrain({ cluster, print }: Session, node: string, options: DrainOptions): Promise<number> {
  // Like a drain, it also takes the id of a host.
  const host = (await overviewOf(cluster)).nodes.find(({ id }) => id === node)?.hostname ?? node;
  const outlook = await outlookFor(cluster, { host, event: 'drain', keepsVolumes: options.keepVolumes });
  const isEmptied = empties(outlook, options);
  const isUnknown = isEmptied && outlook.gaps.length > 0;
  const staying = outlook.processes.flatMap(({ app, process, hosts }) =>
    hosts.includes(host) ? `${app}/${process}` : [],
  );
  const emptied = outlook.volumes.some(({ to }) => to === null) ? 'empties it, except for volumes' : 'empties it';
  const verdict = isUnknown ? 'has a partly unknown outcome' : isEmptied ? emptied : 'does not empty it';
  print(
    {
      ...outlook,
      empty: isUnknown ? null : isEmptied,
      stopped: options.stopRest ? [...staying, ...outlook.openRuns] : [],
    },
    `A drain of ${host} ${verdict}:`,
    ...outlookLines(outlook),
    ...(staying.length === 0
      ? []
      : [
          `--stop-rest ${options.stopRest ? 'stops' : 'would stop'} ${staying.join(', ')} there until ${host} is back.`,
        ]),
    'Nothing was changed.',
  );
  return isEmptied && !isUnknown ? exits.fine : exits.partly;
}

async function outlookFor(cluster: Cluster, { host, event, keepsVolumes }: Scenario): Promise<Outlook> {
  const query = { host, event, 'keep-volumes': keepsVolumes };
  const send = () => ask(cluster, 'GET /v1/forecast', { query, timeoutMs: forecastTimeoutMs });
  const forecast = answerOf(await poll(clockOf(cluster), leaderMs, send, ({ status }) => status !== 503));
  return outlookOf(forecast, await surroundingsOf(cluster, forecast));
}

/** Ages of copies must be as new as the forecast, but most hosts have no volume. */
async function surroundingsOf(cluster: Cluster, { volumes }: Forecast): Promise<Surroundings> {
  const [apps, backups, ingress] = await Promise.all([
    volumes.length === 0 ? [] : allApps(cluster),
    volumes.length === 0 ? null : callOrNull(cluster, 'GET /v1/cluster-backups'),
    callOrNull(cluster, 'GET /v1/ingress'),
  ]);
  return { apps, backups: backups ?? undefined, ingress: ingress ?? undefined };
}
