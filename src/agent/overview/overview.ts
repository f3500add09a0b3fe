import { setTimeout as sleep } from 'node:timers/promises';
import type { Leadership, Member, Peers } from '../../verwalter/ports.ts';
import type { Problem } from '../problems/model/problem.ts';
import { type AskedNode, briefSilenceMs, lastingProblems } from '../problems/reports.ts';
import type { NodeReport, Overview, OverviewNode } from './api.ts';

export interface OverviewSources {
  readonly clusterName: string;
  readonly version: string;
  readonly peers: Pick<Peers, 'self' | 'members' | 'leadership'>;
  readonly schedule: () => Overview['schedule'];
  readonly ownReport: () => Promise<NodeReport>;
  /** Rejects after `busyAnswerMs` at the latest. */
  readonly reportOf: (member: Pick<Member, 'id' | 'addr'>) => Promise<NodeReport>;
  /** By id, kept from call to call. */
  readonly lastAnswers: Map<string, LastAnswer>;
  readonly problems: (nodes: readonly AskedNode[]) => readonly Problem[];
}

export interface LastAnswer {
  /** Null: it has never answered. */
  readonly report: NodeReport | null;
  readonly atMs: number;
  /** The last request has failed slowly. */
  readonly isSilent: boolean;
}

/** How long a busy agent may take before it counts as silent. Commands wait 10 s for the overview. */
export const busyAnswerMs = 5_000;
/** Half of the page's period, so that a silent agent does not delay every overview. */
const silentAnswerMs = 1_000;

const noAnswer: LastAnswer = { report: null, atMs: 0, isSilent: false };
const noUsage = { cpuShare: null, memoryUsedBytes: null, memoryTotalBytes: null };

/**
 * Queries every node that gossip has not declared dead. A node that does not answer is shown with its last report,
 * because its containers are probably still running. Those of a dead node count nowhere.
 */
export async function collectOverview(sources: OverviewSources): Promise<Overview> {
  const leadership = sources.peers.leadership();
  const { self } = sources.peers;
  const leaderId = leaderOf(leadership, self.id);
  const own = sources.ownReport().then(
    (report): Collected => ({
      asked: { hostname: self.hostname, liveness: 'alive', knownSince: 0, report },
      node: { ...shown(report), addr: self.addr, liveness: 'alive', leader: self.id === leaderId, reachable: true },
    }),
  );
  const others = sources.peers.members().map(async (member): Promise<Collected> => {
    const { hostname, liveness, knownSince } = member;
    const known = { addr: member.addr, liveness, leader: member.id === leaderId };
    const report = liveness === 'dead' ? null : await ask(sources, member);
    const asked = { hostname, liveness, knownSince, report };
    if (report !== null) return { asked, node: { ...shown(report), ...known, reachable: true } };
    const last = sources.lastAnswers.get(member.id) ?? noAnswer;
    // A briefly unresponsive node keeps its previous problems.
    const recent = Date.now() - last.atMs < briefSilenceMs ? last.report : null;
    const node = last.report === null ? unknownReport(member.id, hostname) : shown(last.report);
    const ended = liveness === 'dead' && { ...noUsage, containers: [], lastContainers: node.containers };
    const lasting = lastingProblems(last.report);
    return { asked: { ...asked, report: recent, lasting }, node: { ...node, ...known, ...ended, reachable: false } };
  });
  const collected = await Promise.all([own, ...others]);
  return {
    now: Date.now(),
    self: self.id,
    clusterName: sources.clusterName,
    version: sources.version,
    leaderId,
    epoch: leadership.epoch,
    nodes: collected.map(({ node }) => node).sort((a, b) => (a.hostname < b.hostname ? -1 : 1)),
    problems: sources.problems(collected.map(({ asked }) => asked)),
    schedule: sources.schedule(),
  };
}

/** Null: the node does not answer. The late answer of a silent one counts for the next overview. */
function ask({ reportOf, lastAnswers }: OverviewSources, { id, addr }: Member): Promise<NodeReport | null> {
  const startMs = Date.now();
  const answer = reportOf({ id, addr }).then(
    (report) => {
      lastAnswers.set(id, { report, atMs: Date.now(), isSilent: false });
      return report;
    },
    () => {
      const last = lastAnswers.get(id) ?? noAnswer;
      // Another request may have succeeded meanwhile.
      if (last.atMs <= startMs) lastAnswers.set(id, { ...last, isSilent: Date.now() - startMs >= silentAnswerMs });
      return null;
    },
  );
  return lastAnswers.get(id)?.isSilent ? Promise.race([answer, sleep(silentAnswerMs, null, { ref: false })]) : answer;
}

interface Collected {
  readonly asked: AskedNode;
  readonly node: OverviewNode;
}

/** Problems are listed for all nodes together. */
function shown({ problems: _, ...report }: NodeReport): Omit<NodeReport, 'problems'> {
  return report;
}

function leaderOf(leadership: Leadership, selfId: string): string | null {
  switch (leadership.role) {
    case 'leader':
      return selfId;
    case 'follower':
      return leadership.leaderId;
    case 'none':
      return null;
    default:
      return leadership satisfies never;
  }
}

function unknownReport(id: string, hostname: string): Omit<OverviewNode, 'addr' | 'liveness' | 'leader' | 'reachable'> {
  return {
    id,
    hostname,
    version: null,
    scanMs: null,
    ...noUsage,
    scheduleHash: null,
    renderedHash: null,
    scheduleTimestamp: null,
    failedRoles: [],
    sandboxes: {},
    errors: [],
    treeRunning: null,
    held: null,
    containers: [],
  };
}
