// The automatic number of instances, as a release stores it.

export const mostPriority = 1_000;
export const usualSleepAfterMs = 15 * 60_000;

/** Each target is the load for one instance. Without a target, the process has `max` instances if there is room. */
export interface Autoscale {
  readonly min: number;
  readonly max: number;
  /** The number changes by multiples of this, counted from the minimum. Absent: 1. */
  readonly step?: number;
  /** Per second. */
  readonly requests?: number;
  /** In cores. */
  readonly cpu?: number;
  readonly metric?: MetricTarget;
  /** Present exactly if `min` is 0. */
  readonly sleepAfterMs?: number;
}

export interface MetricTarget {
  readonly name: string;
  /** For a counter: per second. */
  readonly target: number;
  /** The process whose instances offer it. Absent: the one that is scaled. */
  readonly process?: string;
  /** Only series with these labels count. The series of one instance are added. */
  readonly labels?: Readonly<Record<string, string>>;
  /** How the values of several instances make one. Absent: `sum` for a counter, otherwise `max`. */
  readonly combine?: 'sum' | 'max';
}

/** `4`, or `2 to 20` */
export function instancesText({ min, max }: Pick<Autoscale, 'min' | 'max'>): string {
  return min === max ? String(min) : `${min} to ${max}`;
}
