// The automatic number of instances, as a release stores it.

/** Hosts report by the rules by which the scheduler decides. apps/autoscale.lua explains them. */
export const scalingRules = { nowMs: 4_000, calmMs: 240_000, surge: 1.2, deviations: 3, slack: 1.04 } as const;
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

/** What the scheduler remembers about a process with a range. */
export interface SizeState {
  /** The number that its load needs. */
  readonly count: number;
  /** When `count` last changed. */
  readonly since: number;
  /** When `count` last rose. */
  readonly grown: number;
  /** The last change, as a sentence. */
  readonly reason?: string;
  /** Why `count` does not follow the load. */
  readonly held?: string;
  /** The lower number for which the hosts have room. */
  readonly limit?: number;
  /** The process to which it has given way. */
  readonly yields?: string;
  /** Until then it leaves the free room to that process. */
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

export interface BalanceState {
  readonly hosts: Readonly<Record<string, Presence>>;
  /** The instances of the move under way. */
  readonly move?: { readonly app: string; readonly old: string; readonly new: string; readonly host: string };
  /** No move begins before this time. */
  readonly pause?: number;
}

/** A host that is lost or drained, or that has come and may get instances. */
export interface Presence {
  /** Since when it is lost or drained. */
  readonly away?: number;
  /** The number of its instances before a short absence. */
  readonly had?: number;
  /** Those among them that have volumes. */
  readonly had_volumes?: number;
  /** When it joined or returned. */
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
