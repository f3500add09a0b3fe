import { type Clock, systemClock } from '../../../base/clock.ts';
import { bootClockMs } from '../../../lithos/tree/leases.ts';

/** The shells have no other source of time, so they also run in virtual time. */
export interface ReplicationClock extends Pick<Clock, 'nowMs' | 'wallMs' | 'after'> {
  /** The clock by which the knot ends a lease. */
  bootMs(): number;
}

export const hostClock: ReplicationClock = { ...systemClock, bootMs: bootClockMs };
