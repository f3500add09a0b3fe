import type { Leadership } from './leadership.ts';

/** A change of this node's role, as shown to users. */
export interface RoleChange {
  /** Milliseconds since the epoch. */
  readonly at_ms: number;
  readonly epoch: number;
  readonly role: Leadership['role'];
  /** Id of the leader from then on; null: none known to this node. */
  readonly leader: string | null;
}

/** Enough for a week in a stable cluster, or for an hour with many changes. */
const maxChanges = 100;

export interface Timeline {
  /** Called at every step. Stores only changes. */
  note(selfId: string, leadership: Leadership, wallMs: number): void;
  /** Oldest first. */
  changes(): readonly RoleChange[];
  /** When this node last knew a leader, milliseconds since the epoch; null: never. */
  lastStableMs(wallMs: number): number | null;
}

export function createTimeline(): Timeline {
  const changes: RoleChange[] = [];
  let known: RoleChange | null = null;
  let leftMs: number | null = null;
  return {
    note(selfId, leadership, wallMs) {
      const { role, epoch } = leadership;
      const leader =
        leadership.role === 'leader' ? selfId : leadership.role === 'follower' ? leadership.leaderId : null;
      if (known?.role === role && known.epoch === epoch && known.leader === leader) return;
      // A node without a leader may raise its epoch repeatedly, which is shown as a single change.
      if (role === 'none' && known?.role === 'none') return;
      if (known !== null && known.leader !== null && leader === null) leftMs = wallMs;
      known = { at_ms: Math.round(wallMs), epoch, role, leader };
      changes.push(known);
      if (changes.length > maxChanges) changes.shift();
    },
    changes: () => [...changes],
    lastStableMs: (wallMs) => (known !== null && known.leader !== null ? Math.round(wallMs) : leftMs),
  };
}
