import type { Json, JsonObject } from '../base/json.ts';
import type { ExceededLimit } from '../formats/recording.ts';
import type { ActionRequest, TrackedReply } from './actions/action-tracker.ts';
import type { Held } from './decide/guard.ts';
import type { QueuedAction, State } from './decide/state.ts';
import type { LogKeep } from './log/retention.ts';
import type { Policy } from './policy.ts';
import type { Datacenters, Leadership, MetricSource, PeerHttp, Peers, ScheduleStamp } from './ports.ts';
import type { RecordKeep } from './recording/record-keep.ts';
import type { RendererOptions, RoleStatus } from './render/renderer.ts';
import type { DirectSwitch } from './render/role-job.ts';
import type { Counts } from './round/counts.ts';
import type { RoundSummary } from './round/round.ts';
import type { Schedule } from './schedule/schedule.ts';
import type { SchedulerLimits } from './scheduler/engine.ts';
import type { TimeTravel } from './time-travel/time-travel.ts';

// Options and interface of a node's running verwalter.

export interface VerwalterOptions {
  readonly peers: Peers;
  readonly metrics: MetricSource;
  readonly peerHttp: PeerHttp;
  readonly datacenters?: Datacenters;
  readonly policy: Policy;
  readonly configDir: string;
  readonly storageDir: string;
  readonly logDir: string;
  /** Retention of render logs; default: 30 days and 1 GiB. */
  readonly logKeep?: LogKeep;
  /** Render templates, but run no commands. */
  readonly dryRun?: boolean;
  /** Run render commands as root through sudo(8). */
  readonly useSudo?: boolean;
  /** Retention of recorded rounds; default: 24 hours and 1 GiB. */
  readonly recordKeep?: RecordKeep;
  readonly version: string;
  /** [node, stellwerk.js, 'lithos', 'switch', '--master', FILE]. SANDBOX and FILE are appended. */
  readonly lithosSwitch: readonly [string, ...string[]];
  readonly directSwitch?: DirectSwitch | undefined;
  readonly roundIntervalMs?: number;
  readonly schedulerLimits?: SchedulerLimits;
  /** The scheduler may not write to globals. */
  readonly strictScheduler?: boolean;
  /** A schedule with warnings is refused. */
  readonly strictSchedule?: boolean;
  /** Fraction of all instances that one round may stop without confirmation, 0 to 1; default 0.5. */
  readonly maxShrink?: number;
  /** Hostname and reason of nodes that get no work; default: none. */
  readonly drained?: () => Readonly<Record<string, string>>;
  /** The versions of the hosts that are older than this one, by hostname. */
  readonly outdated?: () => Readonly<Record<string, string>>;
  /** Paths of the images that sync has placed, by hostname. */
  readonly images?: () => Readonly<Record<string, readonly string[]>>;
  /** `input.hosts` */
  readonly hosts?: () => JsonObject;
  /** Additional fields of `machine` for the templates of a role. */
  readonly machine?: (role: string) => JsonObject;
  readonly beforeRender?: RendererOptions['beforeRender'];
  /** The bundled scheduler/worker.ts. By default it is next to the program's bundle. */
  readonly workerUrl?: URL;
  /** One line for the operator. */
  readonly log?: (line: string) => void;
}

export type ErrorKind =
  | 'scheduler_load'
  | 'scheduler'
  | 'runtime'
  | 'machine'
  | 'fetch'
  | 'storage'
  | 'schedule_lost'
  | 'metrics'
  | 'guard'
  | 'query'
  | 'recordings';

export interface VerwalterStatus {
  readonly leadership: Leadership;
  readonly phase: State['phase']['kind'];
  /** ok: the leader's schedule is held; fetching; waiting: the leader has none yet; unstable: no leader. */
  readonly scheduleStatus: 'ok' | 'fetching' | 'waiting' | 'unstable';
  readonly stamp: ScheduleStamp | null;
  /** Hash of the last schedule whose render finished, even if some roles failed. */
  readonly renderedHash: string | null;
  readonly failedRoles: readonly string[];
  readonly roles: readonly RoleStatus[];
  readonly errors: Readonly<Partial<Record<ErrorKind, string>>>;
  /** For those of `errors` that a limit of the scheduler has caused. */
  readonly limits?: Readonly<Partial<Record<ErrorKind, ExceededLimit>>>;
  readonly warnings: readonly string[];
  readonly schedulerHash: string | null;
  readonly lastRound: RoundSummary | null;
  readonly pendingActions: number;
  /** A schedule that the guard holds back. */
  readonly held: Omit<Held, 'data'> | null;
  /** Set while this host leads and no host has a schedule. */
  readonly lost?: { readonly folder: string; readonly startEmptyFile: string };
}

export interface VerwalterCounts extends Counts {
  /** Counts errors such as scheduler failures and unreadable files. A repeated error counts once. */
  readonly errorsOccurred: number;
  /** Counts failed role renders, including retries. */
  readonly rolesFailed: number;
}

/** `leader`: "ip:port" of the agent that takes actions. */
export type ActionReply = TrackedReply | { readonly leader: string };

export interface Verwalter {
  readonly policy: Policy;
  /** Recorded rounds and the operations on them. */
  readonly timeTravel: TimeTravel;
  status(): VerwalterStatus;
  counts(): VerwalterCounts;
  schedule(): Schedule | null;
  scheduleByHash(hash: string): Schedule | null;
  /** Input and log of this node's last round; null if it has never led. */
  lastInput(): JsonObject | null;
  lastLog(): string | null;
  pendingActions(): readonly QueuedAction[];
  /** unknown: never queued on this node, or lost with its leadership, or refused by the scheduler. */
  actionState(id: number): 'pending' | 'done' | 'unknown';
  /** Queues an action. With `wait`, resolves after a round has processed it; otherwise immediately with its id. */
  act(request: ActionRequest): Promise<ActionReply>;
  /** Applies or discards the held schedule with this hash. Returns an error text, or null on success. */
  decideHeld(decision: 'apply' | 'discard', hash: string): string | null;
  /** Rejects if query.lua fails. */
  rolesData(): Promise<{ readonly to_render: JsonObject; readonly all_roles: readonly string[] }>;
  /** Calls scheduler/v1/query.lua. Returns null if there is no handler, and rejects on errors. */
  query(path: string, body: Json): Promise<{ readonly value: Json } | null>;
  renderLog(role: string): readonly string[];
  renderLogNames(): readonly string[];
  forceRender(): void;
  /** Renders the roles whose `machine` has changed. */
  recheckRender(): void;
  metadata(): { readonly runtime: JsonObject; readonly machine: JsonObject };
  rereadMetadata(): void;
  /** Null: no scheduler has loaded. */
  schedulerKind(): 'included' | 'own' | null;
  /** Starts a round early, if this node leads. The default reason is `ready`. */
  hurry(reason?: 'ready' | 'datacenters'): void;
  /** Takes the outcome of a request to a leader. A leader that most hosts cannot reach steps down. */
  reported(leaderId: string, error: string | null): void;
  /** Steps down for a minute, and logs the reason. */
  standAside(reason: string): void;
  /** Called after each change of schedule, leadership, render or errors. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
  stop(): Promise<void>;
}
