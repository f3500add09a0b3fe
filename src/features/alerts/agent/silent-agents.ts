// No host can report that its own agent does not answer. The host that collects the alerts notices it instead.

import { alertOf } from '../../../agent/problems/alert.ts';
import { forget, type Memory, remember } from '../../../agent/problems/memory.ts';
import { agentSilent, briefSilenceMs, isJoining } from '../../../agent/problems/reports.ts';
import { PeerError } from '../../../http/peers/peer-http.ts';
import type { Member } from '../../../verwalter/ports.ts';
import type { NodeAlerts } from '../messages.ts';

export interface AskedMember extends Pick<Member, 'id' | 'hostname' | 'liveness' | 'knownSince'> {
  /** False also for a dead one, which is not asked. */
  readonly hasAnswered: boolean;
}

export interface Answers {
  /** By machine id. */
  readonly answeredMs: ReadonlyMap<string, number>;
  readonly memory: Memory;
}

export const noAnswers: Answers = { answeredMs: new Map(), memory: new Map() };

/** An agent that refuses is not silent. It has no cluster key (403), or no alerts (404). */
export function isRefusal(error: unknown): boolean {
  return error instanceof PeerError && (error.status === 403 || error.status === 404);
}

/**
 * An alert is active from the first missed answer until the next answer, so that neither a new sender nor the loss of the
 * host ends it. It fires only while gossip hears the host, because `node-gone` follows otherwise.
 */
export function silentAgents(
  before: Answers,
  members: readonly AskedMember[],
  nowMs: number,
): Pick<NodeAlerts, 'firing' | 'active'> & { readonly next: Answers } {
  const answeredMs = new Map(
    members.map(({ id, hasAnswered }) => [id, hasAnswered ? nowMs : (before.answeredMs.get(id) ?? -Infinity)]),
  );
  // A reinstalled host has another id, so there may be two members with its name.
  const heard = new Set(members.flatMap(({ hostname, hasAnswered }) => (hasAnswered ? [hostname] : [])));
  const silent = members.filter(({ hostname }) => !heard.has(hostname));
  const isDue = ({ id, liveness, knownSince }: AskedMember): boolean =>
    liveness === 'alive' && !isJoining(knownSince, nowMs) && nowMs - (answeredMs.get(id) ?? 0) >= briefSilenceMs;
  const due = new Set(silent.filter(isDue).map(({ hostname }) => hostname));
  const findings = [...new Set(silent.map(({ hostname }) => hostname))].map(agentSilent);
  const { memory, observations } = remember(forget(before.memory, 'agent-silent', heard), findings, {
    hostname: '',
    nowMs,
  });
  const alerts = observations.map(({ key, problem }) => alertOf(key, problem, {}, null));
  return {
    firing: alerts.filter(({ host }) => host !== null && due.has(host)),
    active: alerts.map(({ id }) => id),
    next: { answeredMs, memory },
  };
}
