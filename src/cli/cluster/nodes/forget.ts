import { Command } from 'commander';
import { keptAddressLines } from '../../../agent/drain/visitors.ts';
import type { Danger } from '../../../agent/removal/remove.ts';
import { mayRun } from '../../../apps/model/presence.ts';
import { doubledOn } from '../../../apps/storage/model/writers.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { answerOf, ask } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import type { Answer } from '../../../http/endpoint.ts';
import { plainText } from '../../../terminal/plain.ts';
import {
  failoverLines,
  holdingsOf,
  knownState,
  moveFirstLines,
  volumesOfHost,
  waysLines,
} from '../../apps/lost-volumes.ts';
import { nameOf } from '../../program/noun.ts';
import { type RemoteOptions, withRemoteOptions } from '../../remote/options.ts';
import { onCluster, type Session } from '../../remote/session.ts';
import { lastWorkLines } from './last-work.ts';

interface ForgetOptions extends RemoteOptions {
  readonly force: boolean;
  readonly withoutMajority: boolean;
  readonly undo: boolean;
}

/** With the slowest timing, a stopped node is declared dead after 24 s (docs/concepts/verwalter-election.md). */
const longestSilenceMs = 30_000;
const askAgainMs = 1_000;
const timeoutMs = 30_000;
const preference = 'this-host';

export function forgetCommand(): Command {
  const command: Command = new Command('remove')
    .description(
      'Remove a host from the cluster: it no longer counts towards the majority, and leaves schedules and pages',
    )
    .argument('<host>', 'host name or machine id')
    .option(
      '--force',
      'remove it even while it is running: its containers keep running, but it takes no part in elections',
      false,
    )
    .option(
      '--without-majority',
      'remove it even if the reachable hosts are not a majority. Only if the missing hosts are off: otherwise there may be two leaders',
      false,
    )
    .option('--undo', 'take a removed host back', false);
  withRemoteOptions(command, { preference }).action((node: string, options: ForgetOptions) =>
    onCluster(nameOf(command), options, (session) => forget(session, node, options), preference),
  );
  return withNotes(command, {
    exitStatus: [
      ['0', 'done'],
      ['1', 'refused; nothing was changed'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
    ],
  });
}

async function forget({ cluster, print }: Session, node: string, options: ForgetOptions): Promise<number> {
  const accept: readonly Danger[] = [
    ...(options.force ? ['alive' as const] : []),
    ...(options.withoutMajority ? ['no-majority' as const] : []),
  ];
  const send = () => ask(cluster, 'POST /v1/forget', { body: { node, accept, undo: options.undo }, timeoutMs });
  // Before the removal, because the agent then drops what the host has last reported about its copies.
  const state = options.undo ? null : await knownState(cluster);
  const held = state === null ? [] : volumesOfHost(state, node);
  const holdings = state === null || held.length === 0 ? null : await holdingsOf(cluster, state);
  const ways = (leaving: 'lost' | 'removed'): readonly string[] =>
    holdings === null ? [] : waysLines(holdings, held, leaving);
  const endMs = performance.now() + longestSilenceMs;
  let reply = await send();
  while (!reply.ok && reply.status === 409 && reply.refusal.silent === true && performance.now() < endMs) {
    await new Promise((resolve) => setTimeout(resolve, askAgainMs));
    reply = await send();
  }
  if (reply.ok || reply.refusal.danger === undefined) {
    const answer = answerOf(reply);
    const host = answer.removed?.hostname ?? '';
    const isOn = answer.isRunning === true || mayRun(state?.hosts[host]);
    const runsOn = [
      ...(isOn ? [runsOnText(doubledOn(state, host))] : []),
      ...(isOn || state?.hosts[host]?.router !== undefined ? await keptAddressLines({ cluster }, isOn) : []),
    ];
    const failovers = answer.before ? [] : failoverLines(held);
    print(answer, ...doneText(node, answer, held.length > 0), ...runsOn, ...failovers, ...ways('removed'));
    return exits.fine;
  }
  const { refusal } = reply;
  const option = refusal.danger === 'alive' ? '--force' : '--without-majority';
  process.stderr.write(
    `stellwerk hosts remove: ${refusal.error}.\nNothing was changed. To ${options.undo ? 'take it back' : 'remove it'} nevertheless, add ${option}.\n`,
  );
  // A move needs the agent of that host.
  const movable = refusal.isAgentDown || refusal.silent ? [] : held;
  const alive = [...moveFirstLines(movable), ...failoverLines(held)];
  process.stderr.write(plainText(refusal.danger === 'alive' ? alive : ways('lost')));
  return exits.notFine;
}

function runsOnText(doubled: readonly string[]): string {
  return doubled.length === 0
    ? 'Its containers may still accept requests. Switch it off before its volumes continue elsewhere.'
    : `It may still accept writes for ${doubled.join(', ')}, which continued on another host. Switch it off now: status no longer reports this.`;
}

function doneText(node: string, answer: Answer<'POST /v1/forget'>, listsVolumes: boolean): readonly string[] {
  const { removed, returned, untold = [], before, known, needed, expectedPeers, work } = answer;
  const later =
    untold.length === 0 ? [] : [`Not told yet: ${untold.join(', ')}. They learn it when they can be reached.`];
  if (returned !== undefined) {
    return [
      `${returned.hostname} belongs to the cluster again and joins within seconds if its agent is running and has the present keys.`,
      ...(answer.isTested
        ? []
        : ['Until then, status does not list it, and move does not notice containers that still run there.']),
      ...later,
    ];
  }
  if (before === true) return [`${removed?.hostname ?? node} was removed earlier.`];
  return [
    `${removed?.hostname} is removed. The cluster has ${known} ${known === 1 ? 'host' : 'hosts'}; a leader needs ${needed}.`,
    ...later,
    ...(expectedPeers === undefined
      ? []
      : [`--expected-peers ${expectedPeers} is set and still counts the host. Lower it on every host.`]),
    ...(work === undefined ? [] : lastWorkLines(work, listsVolumes)),
  ];
}
