// What the routers report about the answers of instances, and what the scheduler remembers of it.

type Table<T> = Readonly<Record<string, T>>;

/** The recent samples of one instance. */
export interface InstanceAnswers {
  readonly requests: number;
  readonly failed: number;
  readonly median_ms: number;
}

export interface ComparisonFacts {
  /** No sample is older. */
  readonly since: number;
  /** By the name of the lithos process. */
  readonly instances: Table<InstanceAnswers>;
}

/** The requests of the last minute, and those from before the update with this id. */
export interface RiseFacts {
  readonly update: number;
  /** No request of the first kind is older. */
  readonly since: number;
  readonly requests: number;
  readonly errors: number;
  readonly requests_before: number;
  readonly errors_before: number;
}

/** The replacements of one process. */
export interface FeedbackState {
  readonly count: number;
  /** The time of the last one. */
  readonly at: number;
  /** Each has its own `count` and `at`. `avoided` is the end of the avoidance. */
  readonly hosts: Table<{ readonly count: number; readonly at: number; readonly avoided?: number }>;
}

export interface RegressionState {
  readonly update: number;
  readonly process: string;
  readonly since: number;
  /** Present once the rise has lasted. */
  readonly text?: string;
}
