import { setTimeout as sleep } from 'node:timers/promises';
import { type Clock, systemClock } from '../base/clock.ts';

/** The time in which a command waits for a cluster. Limits of single requests and connections always use real time. */
export interface WaitClock extends Pick<Clock, 'nowMs' | 'wallMs'> {
  sleep(ms: number): Promise<void>;
}

export interface Clocked {
  /** Default: real time. A simulated cluster has its own. */
  readonly clock?: WaitClock | undefined;
}

export const realTime: WaitClock = { ...systemClock, sleep: (ms) => sleep(ms) };

export function clockOf({ clock }: Clocked): WaitClock {
  return clock ?? realTime;
}
