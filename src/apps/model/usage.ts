// The details in the answer of GET /v1/apps/APP/usage.
import type { UsageView } from './api.ts';

/** One value for each of `times`; null: not measured. */
export type UsageColumn = readonly (number | null)[];

export interface DetailedUsageView extends UsageView {
  readonly details?: UsageDetails;
}

/** Over all hosts. */
export interface UsageDetails {
  /** Answers per second by `2xx`, `4xx` and so on. Classes that did not occur are absent. */
  readonly statuses: Readonly<Record<string, UsageColumn>>;
  /** Response times in ms, estimated from buckets. */
  readonly percentiles: Readonly<Record<'p50' | 'p95' | 'p99', UsageColumn>>;
  /** Of the whole period: the paths with the longest mean time, and those with the most errors. */
  readonly slowest: readonly PathUsage[];
  readonly failing: readonly PathUsage[];
  /** By process or job, whatever its release. */
  readonly resources: Readonly<Record<string, ResourceUsage>>;
  /** With `metric` in the query, if the app offers metrics. */
  readonly own?: OwnUsage;
  /** Hosts that did not answer, or whose version has no details. */
  readonly missing: readonly string[];
}

export interface OwnUsage {
  /** What the instances offer now, without the buckets of histograms. */
  readonly names: readonly string[];
  /** The metric of the query, or the first name if that is empty. */
  readonly name: string;
  /** It is a counter, and the values are its growth per second. */
  readonly isRate: boolean;
  /** The largest series. Each is the sum of the rates of a process's instances, or their highest level. */
  readonly lines: readonly { readonly labels: Readonly<Record<string, string>>; readonly values: UsageColumn }[];
  readonly leftOut: number;
}

export interface PathUsage {
  /** `GET /orders/:id`, or `other` for the paths that are not counted on their own. */
  readonly path: string;
  readonly requests: number;
  /** Answers with a status of 500 or more. */
  readonly errors: number;
  readonly meanMs: number;
}

/** Memory is the peak of each interval, and CPU its mean. */
export interface ResourceUsage {
  /** Of all instances. */
  readonly memoryBytes: UsageColumn;
  /** Of the largest instance, and the limit of one instance. */
  readonly largestBytes: UsageColumn;
  readonly limitBytes: UsageColumn;
  readonly cores: UsageColumn;
}

/** Rates per second for each of the last 30 minutes, from the first one that has a value. */
export interface Trend {
  readonly requests: UsageColumn;
  /** Absent: there were none. */
  readonly errors?: UsageColumn;
}

/** GET /v1/usage?trend. */
export interface TrendsView {
  readonly apps: Readonly<Record<string, { readonly trend?: Trend }>>;
}
