// Decides which host watches the routers and keeps DNS.
import type { Leadership, Member } from '../../../verwalter/ports.ts';

export interface Situation {
  readonly id: string;
  readonly role: Leadership['role'];
  readonly leaderlessMs: number;
  readonly members: readonly Pick<Member, 'id' | 'liveness'>[];
  /** The number of hosts in the schedule. Gossip lacks those that have been down since this agent's start. */
  readonly scheduled: number;
}

/** An election takes less. */
const electionMs = 10_000;

/**
 * The leader does. Two hosts have none after the loss of one, so half of the hosts are enough without a leader. A smaller
 * part must not act, because the others may have a leader and would undo its changes.
 */
export function isOnDuty({ id, role, leaderlessMs, members, scheduled }: Situation): boolean {
  if (role !== 'none') return role === 'leader';
  const living = members.filter(({ liveness }) => liveness !== 'dead');
  const isHalf = 2 * (living.length + 1) >= Math.max(members.length + 1, scheduled);
  return leaderlessMs >= electionMs && isHalf && living.every((each) => id < each.id);
}
