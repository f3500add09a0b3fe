import { patternOf } from '../config/pattern.ts';
import type { DesiredInstance, DesiredState } from '../instance/desired.ts';
import type { KnotStatus } from '../instance/knot-status.ts';
import type { ContainerEnd, ContainerPhase } from '../tree/status.ts';
import type { Failing } from './failing.ts';

/** A knot that the tree believes to be running. */
export interface LiveKnot {
  readonly pid: number;
  /** The byte-stable JSON of the running instance. The knot is left alone while this equals the desired JSON. */
  readonly instanceJson: string;
  /** From SIGTERM to SIGKILL of its container. */
  readonly killTimeoutMs: number;
  readonly normalExitCodes: readonly number[];
}

export interface Instance {
  readonly name: string;
  readonly sandbox: string;
  readonly process: string;
  readonly instance: number;
  /** Null if the instance is being removed, or keeps running with a refused config and no known valid definition. */
  readonly desired: DesiredInstance | null;
  readonly phase: ContainerPhase;
  readonly knot: LiveKnot | null;
  /** Folders of the host in which it may write, from the request for its start until its knot has ended. */
  readonly holds: readonly string[];
  /** The volumes of the definition with which it has started. Without them, it shares none of `holds`. */
  readonly startedWith?: DesiredInstance['volumes'];
  /** The program; null until the knot has reported it. */
  readonly program: { readonly pid: number; readonly startTime: number; readonly startedAtMs: number } | null;
  /** When the stop signal was sent, or at the latest will be after draining. It is sent once. */
  readonly stopSentAtMs: number | null;
  readonly killSent: boolean;
  /** It is stopping in order to sleep. */
  readonly fallsAsleep?: boolean;
  /** The tree is killing its program, which is frozen. That end is no crash, and has a problem of its own. */
  readonly isFrozen?: boolean;
  readonly adopted: boolean;
  readonly restarts: number;
  /** The number of those restarts that the current knot did in place. */
  readonly inPlace: number;
  readonly lastStartMs: number | null;
  /** Minimum interval between this start and the next. Null before the first exit. */
  readonly gapMs: number | null;
  readonly nextStartAtMs: number | null;
  readonly lastEnd: ContainerEnd | null;
  /** Null: its last run did not fail. */
  readonly failing: Failing | null;
  /** OOM kills reported while this knot's container ran. */
  readonly oomKills: number;
  /** When the last such kill was noticed, also in an earlier run. */
  readonly oomKillAtMs?: number;
}

export interface Counts {
  readonly started: number;
  readonly deaths: number;
  readonly failures: number;
  readonly oomKills: number;
}

export const noCounts: Counts = { started: 0, deaths: 0, failures: 0, oomKills: 0 };

/** The sandboxes of a pattern are counted as a whole, because a scheduler keeps giving their processes new names. */
export function countsKey(sandbox: string, process: string): string {
  return `${sandbox}.${patternOf(sandbox) === null ? process : 'all'}`;
}

/** What an earlier tree knew of an instance. */
export interface Remembered {
  readonly restarts: number;
  readonly lastStartMs: number | null;
  readonly gapMs: number | null;
  readonly lastEnd: ContainerEnd | null;
  readonly failing: Failing | null;
}

export interface State {
  readonly instances: ReadonlyMap<string, Instance>;
  readonly stopping: boolean;
  /** The host has booted, and its volumes may have continued elsewhere. */
  readonly isUnconfirmed: boolean;
  /** The machine has a copy of another host's disk. */
  readonly isCopy: boolean;
  /** By `SANDBOX.PROCESS`. */
  readonly counts: ReadonlyMap<string, Counts>;
  /** By name, for instances that this tree has not seen yet. */
  readonly remembered: ReadonlyMap<string, Remembered>;
}

export const initialState: State = {
  instances: new Map(),
  stopping: false,
  isUnconfirmed: false,
  isCopy: false,
  counts: new Map(),
  remembered: new Map(),
};

/** A running knot of an earlier tree, found in its state dir. */
export interface FoundKnot {
  readonly name: string;
  readonly sandbox: string;
  readonly process: string;
  readonly instance: number;
  readonly knot: LiveKnot;
  readonly holds: Instance['holds'];
  readonly startedWith?: Instance['startedWith'];
  readonly status: KnotStatus;
}

export type Event =
  | { readonly kind: 'found'; readonly knots: readonly FoundKnot[]; readonly nowMs: number }
  | {
      readonly kind: 'configured';
      readonly desired: DesiredState;
      /** By name: the Jobs that an earlier tree has run, and the daemons that have finished under it. */
      readonly endedJobs?: ReadonlyMap<string, ContainerEnd>;
      readonly nowMs: number;
    }
  /** The signal of a `stop` waits for open connections. */
  | { readonly kind: 'draining'; readonly name: string; readonly untilMs: number }
  | { readonly kind: 'spawned'; readonly name: string; readonly knot: LiveKnot; readonly nowMs: number }
  /** Spawning failed, for example for lack of a state dir, memory or the executable. */
  | { readonly kind: 'not-spawned'; readonly name: string; readonly end: ContainerEnd; readonly nowMs: number }
  /** The status file reports a running program, which may be a new process. */
  | { readonly kind: 'running'; readonly name: string; readonly status: KnotStatus }
  | {
      readonly kind: 'ended';
      readonly name: string;
      /** Its final status. Null if it was killed before it could write one. */
      readonly status: KnotStatus | null;
      readonly nowMs: number;
    }
  /** The container survived OOM kills of some processes. `kills` counts those since the last event. */
  | { readonly kind: 'out-of-memory'; readonly name: string; readonly kills: number; readonly nowMs: number }
  /** A user requests a restart of a running instance, or an earlier start of a waiting one. */
  | { readonly kind: 'restart'; readonly name: string; readonly nowMs: number }
  | { readonly kind: 'sleep' | 'wake'; readonly name: string; readonly nowMs: number }
  /** The tree is about to kill the program. */
  | { readonly kind: 'frozen'; readonly name: string }
  | { readonly kind: 'booted' }
  | { readonly kind: 'machine'; readonly isCopy: boolean; readonly nowMs: number }
  /** The configs are current, or the wait for that has reached its limit. */
  | { readonly kind: 'confirmed'; readonly nowMs: number }
  | { readonly kind: 'tick'; readonly nowMs: number }
  | { readonly kind: 'shutdown'; readonly nowMs: number };

export type Effect =
  | { readonly kind: 'start'; readonly instance: DesiredInstance }
  /** SIGTERM: the knot stops its container. */
  | { readonly kind: 'stop'; readonly name: string }
  /** SIGKILL: the knot does not answer, and its container dies with it. */
  | { readonly kind: 'kill'; readonly name: string }
  /** The instance will not run again. Remove its state dir and cgroup. */
  | { readonly kind: 'forget'; readonly name: string }
  /** A container that had these folders has ended. */
  | { readonly kind: 'released'; readonly paths: readonly string[] }
  | { readonly kind: 'record-job'; readonly record: string; readonly end: ContainerEnd }
  | { readonly kind: 'say'; readonly level: 'info' | 'warn' | 'error'; readonly text: string };

export interface Step {
  readonly state: State;
  readonly effects: readonly Effect[];
}
