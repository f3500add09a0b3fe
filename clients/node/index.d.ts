/** Must contain `metric` (the name) or `state`, and should contain `group`. All values are strings. */
export type Labels = Readonly<Record<string, string>>;

interface Metric {
  readonly labels: Labels;
}

/** A counter that only increases. It wraps at 2^64. */
export declare class Counter implements Metric {
  constructor(labels: Labels);
  readonly labels: Labels;
  readonly value: bigint;
  /** Throws a RangeError for a negative number. Default: 1. */
  add(by?: number | bigint): void;
  set(value: number | bigint): void;
}

/** An integer from -2^63 to 2^63 - 1. Other values throw a RangeError. */
export declare class Integer implements Metric {
  constructor(labels: Labels);
  readonly labels: Labels;
  readonly value: bigint;
  add(by: number | bigint): void;
  set(value: number | bigint): void;
}

/** A double-precision number. NaN is shown as missing. */
export declare class Float implements Metric {
  constructor(labels: Labels);
  readonly labels: Labels;
  readonly value: number;
  add(by: number): void;
  set(value: number): void;
}

export interface StateOptions {
  /** Size in bytes, of which 8 are for the time; default 64. */
  readonly size?: number;
  /** Increased by 1 each time a state is entered. */
  readonly count?: Counter;
  /** Increased by the duration of each state in milliseconds when it ends. */
  readonly duration?: Counter;
}

/** The current activity of the program as text, and its start time. */
export declare class State implements Metric {
  constructor(labels: Labels, options?: StateOptions);
  readonly labels: Labels;
  /** Returns false if the text was truncated. */
  enter(text: string, nowMs?: number): boolean;
  leave(nowMs?: number): void;
}

export interface Exported {
  /** Common path of the two files. */
  readonly path: string;
  /** Removes the files. This also happens when the process ends. */
  close(): void;
}

/**
 * Writes the files and updates them with each change. Throws a TypeError for labels that are duplicates or not strings,
 * and a RangeError for more metrics than cantal reads.
 */
export declare function exportMetrics(
  metrics: readonly (Counter | Integer | Float | State)[],
  options?: { readonly path?: string },
): Exported;

/** CANTAL_PATH, else $XDG_RUNTIME_DIR/cantal.PID, else /tmp/cantal.UID.PID. */
export declare function defaultPath(env?: Readonly<Record<string, string | undefined>>): string;
