import type { ConfigProblem } from '../../config/problem.ts';
import type { Freeze } from '../daemons/api.ts';
import type { DoorsStatus, InstanceNetwork, PublishingStatus } from '../doors/api.ts';
import type { PathsStatus } from '../paths/api.ts';
import type { TunnelStatus } from '../tunnel/api.ts';
import type { VolumeCopy } from '../volumes/record.ts';
import type { Overflow, WrittenStatus } from '../written/api.ts';

/** GET /v1/status of tree.sock: what a tree supervises. */
export interface TreeStatus {
  readonly pid: number;
  /** Milliseconds since the epoch. */
  readonly startTimeMs: number;
  readonly version: string;
  readonly containers: readonly ContainerStatus[];
  /** Problems in the last loaded configs. */
  readonly problems: readonly ConfigProblem[];
  /** Listening sockets that the tree keeps open. */
  readonly sockets: readonly string[];
  /** Those of the last 15 minutes. */
  readonly kills: readonly Kill[];
  /** Those of the last 2 minutes. */
  readonly freezes: readonly Freeze[];
  /** Those of the last 10 minutes. */
  readonly overflows: readonly Overflow[];
  /** The latest measurement, which a request repeats after 10 s. */
  readonly disks: readonly VolumeDisk[];
  readonly doors?: DoorsStatus;
  readonly tunnel?: TunnelStatus | undefined;
  readonly publishing?: PublishingStatus;
  readonly paths?: PathsStatus;
  /** The valid sandbox patterns, such as `app@`. */
  readonly patterns: readonly string[];
  /** Those of `patterns` that do not allow the image mode. */
  readonly strictPatterns: readonly string[];
  /** Why processes cannot be started, by `SANDBOX/PROCESS`. They have no container unless they were valid before. */
  readonly refused: Readonly<Record<string, string>>;
  /** Only the agent of the preceding release reads these two. */
  readonly checksVolumes?: true;
  readonly knowsSleep?: true;
  /** The wait for a confirmation of the process configs. */
  readonly boot: BootStatus;
  /** Why this machine is not the host whose disk it has. No container starts. */
  readonly copy?: string | undefined;
  readonly faults: readonly HostFault[];
}

export interface BootStatus {
  readonly isWaiting: boolean;
  readonly waitsAtBoot: boolean;
  readonly isRefused?: true | undefined;
  /** The containers have started without a confirmation. */
  readonly isAlone?: true | undefined;
  /** Why the wait has no limit, as a clause. */
  readonly obstacle?: string | undefined;
}

/** Why containers do not work on this host. The texts are those of a line of `stellwerk doctor`. */
export interface HostFault {
  readonly feature: string;
  readonly detail: string;
  readonly fix: string;
  readonly stopsApps: boolean;
}

/** GET /v1/volumes of tree.sock: bytes on disk by sandbox and volume. */
export type VolumeSizes = Readonly<Record<string, Readonly<Record<string, number>>>>;

/** GET /v1/copies of tree.sock: what the host has, by sandbox and name of the folder. */
export type VolumeCopies = Readonly<Record<string, Readonly<Record<string, VolumeCopy>>>>;

/** POST /v1/restart/NAME of tree.sock. */
export interface RestartAnswer {
  /** Before the restart. */
  readonly before: ContainerStatus;
  /** The longest time until the new program runs, assuming that all timeouts expire. */
  readonly withinMs: number;
}

/**
 * `waiting` means that the next start is not due yet. Only a Job becomes `ended`, or a finished daemon with
 * `restart: on-failure`. Only an instance with `sleep-after` becomes `asleep`.
 */
export type ContainerPhase = 'waiting' | 'starting' | 'running' | 'stopping' | 'ended' | 'asleep';

export interface ContainerStatus {
  /** `SANDBOX/PROCESS.N` */
  readonly name: string;
  readonly sandbox: string;
  readonly process: string;
  readonly instance: number;
  readonly phase: ContainerPhase;
  /** The program's pid on the host. */
  readonly pid: number | null;
  readonly knotPid: number | null;
  /** The program's start time in clock ticks since boot (proc_pid_stat(5), field 22). */
  readonly startTime: number | null;
  readonly startedAtMs: number | null;
  /** Restarts counted by this tree. */
  readonly restarts: number;
  /** Started by an earlier tree. */
  readonly adopted: boolean;
  readonly lastEnd: ContainerEnd | null;
  /** Set while it keeps failing or has not yet run long enough since. Otherwise null. */
  readonly failing: { readonly sinceMs: number; readonly ends: number } | null;
  /** What the program printed last before it failed. */
  readonly lastOutput?: readonly string[];
  readonly nextStartAtMs: number | null;
  /** The container that still has one of its volumes. */
  readonly waitsFor?: string | undefined;
  /** It has a volume, and waits after a boot until the agent has confirmed the process configs. */
  readonly unconfirmed?: true | undefined;
  /** Empty if the container keeps running only because its config is unreadable. */
  readonly image: string;
  /** Number of OOM kills in the running container. */
  readonly oomKills: number;
  /** When the kernel last killed one of its processes without ending the container. */
  readonly oomKillAtMs?: number | undefined;
  /** Its config is refused, so it runs and restarts with its last valid definition. */
  readonly configRefused: boolean;
  readonly written?: WrittenStatus | undefined;
  /** `keep-files.run` of its process config, once the former run has ended. */
  readonly run?: number | undefined;
  /** Whether its sandbox had `allow-exec` when last loaded. */
  readonly allowsExec: boolean;
  /** The folder of its cgroup (one of several on v1), or null. */
  readonly cgroup: string | null;
  /** Present from the first start on if its sandbox has a `door-network`. */
  readonly network?: InstanceNetwork;
}

export interface ContainerEnd {
  readonly atMs: number;
  readonly exitCode: number | null;
  readonly signal: number | null;
  /** Why it could not be started. */
  readonly failure: StartFailure | null;
  /** Whether an OOM kill occurred in its cgroup since its start. */
  readonly oomKilled: boolean;
  /** `some` line of its memory.pressure at that moment (psi.rst); null: not measured. */
  readonly memoryPressure: string | null;
}

/** The end of a run for which no knot has reported anything. */
export function failedEnd(subject: string, message: string, atMs: number, kind: FailureKind = {}): ContainerEnd {
  const failure = { step: 'start', call: '', subject, errno: 0, message, ...kind };
  return { atMs, exitCode: null, signal: null, failure, oomKilled: false, memoryPressure: null };
}

/** `call` of a start that was refused because the keeper reads or replaces a volume. */
export const keeperCall = 'keeper';

/** Such a refusal is part of a backup, a restore or a shutdown, and not a fault of the program. */
export function awaitsKeeper(end: Pick<ContainerEnd, 'failure'> | null): boolean {
  return end?.failure?.call === keeperCall;
}

/** A container that did not end within its kill-timeout. */
export interface Kill extends Pick<ContainerStatus, 'name' | 'sandbox' | 'process'> {
  readonly atMs: number;
  /** The time that it had after its stop signal. */
  readonly timeoutMs: number;
}

/** A file system that has volumes, or would get new ones. */
export interface VolumeDisk {
  /** The first folder on it that has or is a volume. */
  readonly path: string;
  /** `SANDBOX/NAME` */
  readonly volumes: readonly string[];
  readonly bytes: number;
  /** For users other than root. */
  readonly freeBytes: number;
  /** 0: it has no fixed number. */
  readonly inodes: number;
  readonly freeInodes: number;
}

export interface StartFailure {
  readonly step: string;
  readonly call: string;
  readonly subject: string;
  readonly errno: number;
  /** The complete error message. */
  readonly message: string;
  readonly code?: (typeof failureCodes)[number];
}

/**
 * - `interrupted`: a Job has started, and its end is unknown.
 * - `no-memory-controller`: its memory limit cannot be set on this host.
 */
export const failureCodes = ['interrupted', 'no-memory-controller'] as const;

/** What programs can tell about a refused start. */
export type FailureKind = Partial<Pick<StartFailure, 'call' | 'code'>>;
