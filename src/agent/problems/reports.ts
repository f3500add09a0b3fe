import { declared } from './kinds/all.ts';
import type { Finding, Problem } from './model/problem.ts';

/** What these checks read of the report of a node. */
interface Report {
  readonly hostname: string;
  readonly problems: readonly Problem[];
}

/** A node with the result of the latest request for its report. */
export interface AskedNode {
  readonly hostname: string;
  readonly liveness: 'alive' | 'suspect' | 'dead';
  readonly knownSince: number;
  /** Null: it did not answer. */
  readonly report: Report | null;
  /** Without a report: the problems that it still has. */
  readonly lasting?: readonly Problem[];
}

/** A node that has just joined may still be starting. */
const joiningMs = 15_000;
/** A node that has answered within this time is only busy. */
export const briefSilenceMs = 10_000;

export function isJoining(knownSince: number, nowMs: number): boolean {
  return nowMs - knownSince < joiningMs;
}

/** The problems of a node's last report that cannot end while its agent is silent. */
export function lastingProblems(report: Report | null): readonly Problem[] {
  return (report?.problems ?? [])
    .filter(({ kind }) => kind === 'volume-diverged')
    .map((problem) => ({
      ...problem,
      message: `${problem.message} (from its last report)`,
      // The usual commands need that agent.
      advice: 'Decide about that data when the agent of this host runs again.',
    }));
}

/** Finds the nodes without a report. */
export function reportFindings(nodes: readonly AskedNode[], nowMs: number): readonly Finding[] {
  return nodes.flatMap(({ hostname, liveness, knownSince, report }): readonly Finding[] => {
    if (report !== null) return [];
    // Another check reports dead nodes.
    return liveness === 'dead' || isJoining(knownSince, nowMs) ? [] : [agentSilent(hostname)];
  });
}

export function agentSilent(host: string): Finding {
  return {
    ...declared('agent-silent'),
    host,
    message: `The agent of ${host} does not answer: its problems are not known`,
  };
}
