import { type Clock, systemClock } from '../base/clock.ts';

/** The time in which a command waits for a cluster. Limits of single requests and connections always use real time. */
export type WaitClock = Pick<Clock, 'nowMs' | 'wallMs' | 'sleep'>;

export interface Clocked {
  /** Default: real time. A simulated cluster has its own. */
  readonly clock?: WaitClock | undefined;
}

export const realTime: WaitClock = systemClock;

export function clockOf({ clock }: Clocked): WaitClock {
  return clock ?? realTime;
}
