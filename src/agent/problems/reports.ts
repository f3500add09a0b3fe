import type { NodeReport } from '../overview/api.ts';
import { instanceFindings } from './instances.ts';
import type { Finding } from './problem.ts';
import { errorFindings, heldFindings, renderFailed } from './scheduling.ts';
import { treeSilent } from './tree.ts';

/** A node with the result of the latest request for its report. */
export interface AskedNode {
  readonly hostname: string;
  readonly liveness: 'alive' | 'suspect' | 'dead';
  readonly knownSince: number;
  /** Null: it did not answer. */
  readonly report: NodeReport | null;
}

/** A node that has just joined may still be starting. */
const joiningMs = 15_000;

/** Findings derived from the reports of the nodes. */
export function reportFindings(nodes: readonly AskedNode[], nowMs: number): readonly Finding[] {
  return nodes.flatMap(({ hostname, liveness, knownSince, report }): readonly Finding[] => {
    if (report !== null) return report.problems === undefined ? olderFindings(report, nowMs) : [];
    // Another check reports dead nodes.
    if (liveness === 'dead' || nowMs - knownSince < joiningMs) return [];
    return [
      {
        kind: 'agent-silent',
        severity: 'error',
        host: hostname,
        message: `The agent of ${hostname} does not answer: its problems are not known`,
        advice: 'If a firewall blocks its TCP ports, run stellwerk setup there. Its log: journalctl -u stellwerk-agent',
      },
    ];
  });
}

/** Agents of version 0.1.0 send no problems, so these are derived from the other fields of the report. */
function olderFindings(report: NodeReport, nowMs: number): readonly Finding[] {
  const { hostname, containers, treeRunning, failedRoles, errors, held } = report;
  const told = errors.map((error) => /^(?<part>\w+): (?<text>.*)$/s.exec(error)?.groups ?? { part: '', text: error });
  const config = told.filter(({ part }) => part === 'lithos');
  const others = Object.fromEntries(told.map(({ part, text }) => [part, text]));
  return [
    ...instanceFindings(containers, nowMs),
    ...(treeRunning ? [] : [treeSilent('no tree is running')]),
    ...failedRoles.map((role) => renderFailed(role, 'the reason is in its log, on the page Logs')),
    ...heldFindings({ verwalter: { errors: {}, roles: [], held: held ?? null } }),
    ...errorFindings({ verwalter: { errors: others, roles: [], held: null } }),
    ...config.map(
      ({ text = '' }): Finding => ({
        kind: 'config-refused',
        severity: 'error',
        subject: text,
        message: text,
        advice: 'Correct the file, then reload the tree: systemctl reload lithos-tree',
      }),
    ),
  ].map((finding) => ({ host: hostname, ...finding }));
}
