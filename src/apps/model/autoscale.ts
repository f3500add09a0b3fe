// The automatic number of instances, as a release stores it.

export const maxPriority = 1_000;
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

/** What the scheduler remembers about a process with a range. `Size` in apps/sizes.lua describes the fields. */
export interface SizeState {
  readonly count: number;
  readonly since: number;
  readonly grown: number;
  readonly reason?: string;
  readonly held?: string;
  readonly limit?: number;
  readonly yields?: string;
  readonly resumes?: number;
}

/** An automatic change of the instances of a process, kept until the hosts have added it to their timeline. */
export interface Adjustment {
  /** Counts the adjustments of the app. */
  readonly number: number;
  readonly at: number;
  /** The kind of its event. */
  readonly kind: 'scale' | 'move' | 'replace' | 'regression';
  readonly process: string;
  /** A sentence without its full stop. */
  readonly text: string;
}

/** `Balance` in apps/rebalance.lua describes the fields. */
export interface BalanceState {
  readonly hosts: Readonly<Record<string, Presence>>;
  readonly move?: { readonly app: string; readonly old: string; readonly new: string; readonly host: string };
  readonly pause?: number;
}

export interface Presence {
  readonly away?: number;
  readonly had?: number;
  readonly back?: number;
}

/** The automatic number of instances in /v1/apps. */
export interface ScalingView {
  readonly min: number;
  readonly max: number;
  /** The load for one instance, such as `50 requests/s`. */
  readonly targets: readonly string[];
  /** The time of the last change, and its reason as a sentence without its full stop. */
  readonly last: { readonly at: number; readonly text: string } | null;
  /** Why the number does not follow the load at present. */
  readonly held: string | null;
}
