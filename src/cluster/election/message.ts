import type { ScheduleStamp } from '../member.ts';

/**
 * `life` is a random number chosen when a process starts. It identifies answers to a question from an earlier life,
 * which are ignored.
 */
export type ElectionMessage =
  /** Sent by the leader, with the stamp of the schedule that it made in this term. */
  | { readonly kind: 'ping'; readonly epoch: number; readonly schedule: ScheduleStamp | null }
  /** Sent by a follower to its leader. */
  | {
      readonly kind: 'pong';
      readonly epoch: number;
      readonly schedule: ScheduleStamp | null;
      readonly errors: number;
    }
  /**
   * A candidate sends its own id as the target to all nodes. A voter sends its vote only to the target. `life` is that
   * of the target. `forgotten` is the version of the sender's list of removed nodes. Only a candidate sends it.
   */
  | {
      readonly kind: 'vote';
      readonly epoch: number;
      readonly target: string;
      readonly life: number;
      readonly schedule: ScheduleStamp | null;
      readonly forgotten?: number;
    }
  /** Pre-vote: asks whether the receiver would vote for the sender in this epoch. The answer is not binding. */
  | { readonly kind: 'ask'; readonly epoch: number; readonly life: number; readonly forgotten?: number }
  /** Positive answer to `ask`. `life` is that of the node that asked. */
  | { readonly kind: 'grant'; readonly epoch: number; readonly life: number }
  /** Sent if the receiver's epoch is old or its question unnecessary: the current epoch, and its leader if known. */
  | { readonly kind: 'current'; readonly epoch: number; readonly leader: string | null };

export interface ElectionPacket {
  readonly channel: 'election';
  readonly message: ElectionMessage;
}
