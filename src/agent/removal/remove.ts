import pLimit from 'p-limit';
import type { Absence } from '../../apps/host/silence/decide.ts';
import { mayRun, type Silence } from '../../apps/model/presence.ts';
import { quorum } from '../../cluster/election/quorum.ts';
import type { Cluster } from '../../cluster/shell.ts';
import type { Member } from '../../cluster/views.ts';
import { route } from '../../http/implement.ts';
import { type JsonReply, json, problem, type Refusal, type Reply, type Route } from '../../http/route.ts';
import { askMembers } from '../../verwalter/ask-hosts.ts';
import { unconfirmedFailure } from '../records/majority.ts';
import type { RecordStore } from '../records/store.ts';
import type { Danger, DangerRefusal, LastWork, RemovalAnswer } from './api.ts';
import { removalContract as contract } from './contract.ts';
import { removedRecords } from './records.ts';

export type { Danger, LastWork };

export interface RemovalOptions {
  readonly records: Pick<RecordStore, 'all' | 'setWithoutMajority' | 'exchange'>;
  readonly cluster: Pick<Cluster, 'self' | 'members' | 'electionView'>;
  readonly lastWork: (node: { readonly id: string; readonly hostname: string }) => LastWork;
  /** The hosts of the schedule. After its restart, an agent has never heard of those that are down. */
  readonly scheduled?: () => readonly { readonly id: string; readonly hostname: string }[];
  /** Whether the schedule has kept enough of this host to test it. Takes a machine id. */
  readonly isTestable?: (id: string) => boolean;
  /** What is known about a silent host. Undefined: it has no volumes, and runs no former program of one. */
  readonly signsOf?: (hostname: string) => SignsOfLife | undefined;
  readonly nowMs: () => number;
}

export interface SignsOfLife {
  /** The result of this agent's tests. */
  readonly own: Absence | undefined;
  /** The conclusion in the schedule. */
  readonly concluded: Silence | undefined;
}

/** Enough for a returning node to find the others. */
const maxAddresses = 10;

interface Target {
  readonly id: string;
  readonly hostname: string;
  /** Null: it was removed earlier. */
  readonly member: Member | { readonly liveness: 'dead'; readonly name?: undefined } | null;
}

/** Removes a node from the cluster, or readmits it. */
export function removalRoutes(options: RemovalOptions): readonly Route[] {
  // Serialise removals: each must reach a majority before the next starts.
  const inTurn = pLimit(1);
  return [
    route(contract, 'GET /v1/forgotten', () =>
      json({ nodes: [...removedRecords.all(options.records)].map(([id, value]) => ({ id, ...value })) }),
    ),
    route(contract, 'POST /v1/forget', ({ body: { node, undo, accept } }) =>
      inTurn(undo ? takeBack : remove, options, node, accept),
    ),
  ];
}

async function remove(
  options: RemovalOptions,
  name: string,
  accepted: readonly Danger[],
): Promise<Reply<RemovalAnswer>> {
  const { cluster, records, nowMs, lastWork } = options;
  const target = find(options, name, 'remove');
  if ('status' in target) return target;
  const { id, hostname, member } = target;
  const work = lastWork(target);
  if (member === null) return json({ removed: { id, hostname }, before: true, untold: [], work });

  const others = cluster.members().filter((other) => other.id !== id && other.liveness !== 'dead');
  const untold = await exchange(records, others);
  // Stopped agents refuse connections at once, but gossip declares them dead only after some seconds.
  const isAlive = member.liveness !== 'dead' && (await exchange(records, [member])).length === 0;
  if (member.liveness !== 'dead' && !accepted.includes('alive')) {
    return refused('alive', isAlive ? aliveText(hostname) : silentText(hostname), { silent: !isAlive, work });
  }
  const signs = options.signsOf?.(hostname);
  const verdict = signs === undefined ? 'off' : verdictOf(signs, cluster.electionView().leaderId !== null);
  if (verdict !== 'off' && !accepted.includes('alive')) {
    const isOpen = verdict === 'open';
    const text = isOpen
      ? `the hosts are testing whether ${hostname} still runs`
      : `${hostname} has or had volumes and still answers; only its agent is down. Start that agent, or switch the host off`;
    return refused('alive', text, { silent: isOpen, isAgentDown: true, work });
  }
  const { needed, known, expectedPeers } = cluster.electionView();
  const told = 1 + others.length - untold.length + (isAlive ? 1 : 0);
  if (told < needed && !accepted.includes('no-majority')) {
    return refused('no-majority', minorityText({ what: `${hostname} is removed`, told, needed, known, untold }), {
      work,
    });
  }
  const remaining = [cluster.self, ...cluster.members().filter((other) => other.id !== id)].map(({ addr }) => addr);
  const missing = await records.setWithoutMajority(
    removedRecords.change(id, {
      hostname,
      at: nowMs(),
      remaining: Math.max(1, known - 1),
      addresses: remaining.slice(0, maxAddresses),
    }),
  );
  // The removed node is no longer a member, so notify it separately.
  const knowsItself = isAlive && (await exchange(records, [member])).length === 0;
  const count = 1 + othersWithout(others, missing) + (knowsItself ? 1 : 0);
  if (count < needed && !accepted.includes('no-majority')) throw unconfirmedFailure({ count, needed, missing });
  const after = cluster.electionView();
  return json({
    removed: { id, hostname },
    untold,
    work,
    known: after.known,
    needed: after.needed,
    ...(signs !== undefined && (isAlive || verdict !== 'off') && { isRunning: true }),
    ...(expectedPeers === null ? {} : { expectedPeers }),
  });
}

/** The own tests count too, because the leader concludes a moment later than gossip, and there may be no leader. */
export function verdictOf({ own, concluded }: SignsOfLife, hasLeader: boolean): 'runs' | 'open' | 'off' {
  if (own === 'serving' || own === 'running') return 'runs';
  // Without a leader, the conclusion may be outdated.
  if (hasLeader && concluded !== undefined && mayRun({ silence: concluded }))
    return concluded.presence === undefined || concluded.doubted !== undefined ? 'open' : 'runs';
  return own === 'untested' ? 'open' : 'off';
}

async function takeBack(
  options: RemovalOptions,
  name: string,
  accepted: readonly Danger[],
): Promise<Reply<RemovalAnswer>> {
  const target = find(options, name, 'take back');
  if ('status' in target) return target;
  const { id, hostname, member } = target;
  if (member !== null) return problem(409, `${hostname} was not removed`);
  // Otherwise the nodes that know of its return and those that do not could each form a majority.
  const { cluster, records } = options;
  const others = cluster.members().filter(({ liveness }) => liveness !== 'dead');
  const untold = await exchange(records, others);
  const { known } = cluster.electionView();
  const [told, needed] = [1 + others.length - untold.length, quorum(known + 1)];
  if (told < needed && !accepted.includes('no-majority')) {
    return refused(
      'no-majority',
      minorityText({ what: `${hostname} returns`, told, needed, known: known + 1, untold }),
      {},
    );
  }
  const missing = await records.setWithoutMajority(removedRecords.change(id, null));
  const count = 1 + othersWithout(others, missing);
  if (count < needed && !accepted.includes('no-majority')) throw unconfirmedFailure({ count, needed, missing });
  return json({ returned: { id, hostname }, untold, ...(options.isTestable?.(id) && { isTested: true }) });
}

function othersWithout(others: readonly Member[], missing: readonly string[]): number {
  return others.filter(({ hostname }) => !missing.includes(hostname)).length;
}

function find(
  { cluster, records, scheduled = () => [] }: RemovalOptions,
  name: string,
  purpose: 'remove' | 'take back',
): Target | JsonReply<Refusal> {
  const removed = [...removedRecords.all(records)].map(
    ([id, { hostname }]): Target => ({ id, hostname: hostname || id, member: null }),
  );
  const { self } = cluster;
  if (removed.some(({ id }) => id === self.id)) {
    return problem(409, `${self.hostname} was removed from the cluster itself: ask another host with --to`);
  }
  if ([self.id, self.hostname, self.name].includes(name)) {
    return problem(409, `${name} is the host that you ask: ask another host with --to`);
  }
  const members = cluster.members().map((member): Target => ({ id: member.id, hostname: member.hostname, member }));
  const unheard = scheduled()
    .filter(({ id }) => ![self, ...members, ...removed].some((each) => each.id === id))
    .filter(({ hostname }) => ![self, ...members].some((each) => each.hostname === hostname))
    .map((host): Target => ({ ...host, member: { liveness: 'dead' } }));
  const found = [...members, ...unheard, ...removed].filter(
    ({ id, hostname, member }) => id === name || hostname === name || member?.name === name,
  );
  const [first, second] = found;
  if (first === undefined) {
    const names = [...members, ...unheard].map(({ hostname }) => hostname).sort();
    const again = purpose === 'take back' ? '. A host that was taken back already returns when its agent starts' : '';
    return problem(404, `there is no host ${name}; the others are: ${names.join(', ') || 'none'}${again}`);
  }
  if (second === undefined) return first;
  // Members come first. A replacement may have the name of a removed node, and be lost in its turn.
  if (purpose === 'remove' && first.member?.liveness === 'dead' && second.member === null) return first;
  return problem(409, `several hosts are called ${name}; give the id: ${found.map(({ id }) => id).join(', ')}`);
}

/** Tries twice, because a busy node may answer late. Returns the host names of the nodes that failed. */
async function exchange(records: Pick<RecordStore, 'exchange'>, nodes: readonly Member[]): Promise<readonly string[]> {
  const failing = async (asked: readonly Member[]): Promise<readonly Member[]> => {
    const replies = await askMembers(asked, { other: ({ addr }) => records.exchange(addr) });
    return replies.flatMap(({ host, silence }) => (silence === null ? [] : host));
  };
  return (await failing(await failing(nodes))).map(({ hostname }) => hostname);
}

function refused(
  danger: Danger,
  error: string,
  more: Omit<DangerRefusal, 'danger' | 'error'>,
): JsonReply<DangerRefusal> {
  return json({ error, danger, ...more }, 409);
}

function aliveText(hostname: string): string {
  return (
    `${hostname} is running. Stop its agent first (systemctl stop stellwerk-agent), and its containers if they ` +
    'should end (systemctl kill --kill-who=main lithos-tree). If it is removed while it runs, it takes no part in ' +
    'elections any more, but its containers run on, also where the scheduler starts them again on other hosts'
  );
}

function silentText(hostname: string): string {
  return `${hostname} does not answer, but was heard a few seconds ago`;
}

function minorityText(of: {
  readonly what: string;
  readonly told: number;
  readonly needed: number;
  readonly known: number;
  readonly untold: readonly string[];
}): string {
  const { what, told, needed, known, untold } = of;
  const silent = untold.length === 0 ? '' : `; these did not confirm: ${untold.join(', ')}`;
  return (
    `only ${told} of ${known} hosts can be told that ${what}, ${needed} are needed${silent}. ` +
    'If the missing hosts are running and only cut off from here, they may have a leader of their own: then two ' +
    'leaders start and stop containers without knowing of each other. Make sure that the missing hosts are off'
  );
}
