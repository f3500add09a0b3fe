// What a soak observes. Times count from its start. Hosts have their first names, also after a renaming.
import type { FaultKind } from './draw.ts';

export const apps = ['ledger', 'notes', 'site', 'site_staging'] as const;
export type App = (typeof apps)[number];
export type DatabaseApp = Extract<App, 'ledger' | 'notes'>;
export const databaseApps: readonly DatabaseApp[] = ['ledger', 'notes'];
/** It has the key `databases`, runs in a second site, and has its standby on the three hosts. */
export const pairedApp = 'shop';
export type WrittenApp = DatabaseApp | typeof pairedApp;
export const sleepingApp: App = 'site';
export const streamingApp: App = 'site_staging';
/** Its volume has `failover: auto`. */
export const leasedApp: DatabaseApp = 'notes';

export interface Period {
  readonly fromMs: number;
  /** Infinity while it lasts. */
  toMs: number;
}

export interface Request {
  /** `ready` is the readiness URL. */
  readonly app: App | WrittenApp | 'ready';
  readonly router: string;
  /** The number that it stores. Null: it only reads. */
  readonly id: number | null;
  readonly sentAtMs: number;
  /** When the answer or the error arrived. */
  readonly atMs: number;
  /** Null: it has succeeded. */
  readonly failure: string | null;
}

/** All rows of a database. */
export interface Read {
  readonly app: WrittenApp;
  /** When the request was sent. */
  readonly atMs: number;
  readonly ids: readonly number[];
}

/** One run of `stellwerk status`. */
export interface Status {
  readonly atMs: number;
  /** What it said that explains why an app fails. */
  readonly reasons: Readonly<Partial<Record<App, readonly string[]>>>;
  /** The apps for which it reports `app-errors`. */
  readonly erring: readonly string[];
}

/** It lasts until the soak, a command or the host itself has mended it. */
export interface Fault extends Period {
  readonly kind: FaultKind;
  readonly host: string;
  /** The host whose packets a one-way fault drops. */
  readonly peer: string;
}

/** The time in which the program of an instance runs or sleeps. */
export interface Life extends Period {
  readonly app: App;
  /** `web` gets the requests, and passes those of the ledger on to `db`. */
  role: 'web' | 'db' | 'spare';
  readonly host: string;
  readonly container: string;
}

/** A step, with the recovery after it. */
export interface Performed extends Period {
  readonly title: string;
  /** The beginnings of `APP/ROLE` of the instances that the operator's action may stop. */
  readonly mayStop: readonly string[];
  /** The apps that it breaks although their instances run. */
  readonly mayFail: readonly App[];
}

/** A command or `status` has said that the writes of this time are given up. */
export interface ReportedLoss extends Period {
  readonly app: WrittenApp;
}

/** The timeline says that an instance is replaced, because it answers worse than its siblings. */
export interface Replacement {
  readonly app: string;
  readonly host: string;
  readonly atMs: number;
}

/** A drained host takes work again. */
export interface Undrain {
  readonly host: string;
  readonly atMs: number;
}

/** A command that `status` has advised, and that the operator has run. */
export interface Followed {
  readonly atMs: number;
  /** The kind of the problem. */
  readonly kind: string;
  readonly command: string;
  /** `idle`: it promises to end the problem, which has stayed. `invalid`: the program does not know these words. */
  readonly result: 'fine' | 'invalid' | 'refused' | 'idle';
  readonly output: string;
}

/** `step` is a check of one step, such as that of a copy. */
export type Rule = 'writes' | 'instances' | 'requests' | 'status' | 'advice' | 'step';

export interface Finding {
  readonly rule: Rule;
  readonly atMs: number;
  readonly text: string;
}

/** Each list is in order of time. */
export interface History {
  readonly requests: Request[];
  readonly reads: Read[];
  readonly statuses: Status[];
  readonly faults: Fault[];
  readonly lives: Life[];
  readonly steps: Performed[];
  readonly losses: ReportedLoss[];
  readonly replacements: Replacement[];
  readonly undrains: Undrain[];
  readonly followed: Followed[];
  /** Waits that have run out, and checks of steps that have failed. */
  readonly failures: Finding[];
}

export function emptyHistory(): History {
  return {
    ...{ requests: [], reads: [], statuses: [], faults: [], lives: [] },
    ...{ steps: [], losses: [], replacements: [], undrains: [], followed: [], failures: [] },
  };
}

export function overlaps(one: Period, other: Period): boolean {
  return one.fromMs <= other.toMs && other.fromMs <= one.toMs;
}

export function covers(outer: Period, inner: Period): boolean {
  return outer.fromMs <= inner.fromMs && inner.toMs <= outer.toMs;
}

export function lengthOf({ fromMs, toMs }: Period): number {
  return toMs - fromMs;
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
