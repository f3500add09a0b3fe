import type { JsonObject } from '../canonical.ts';
import type { Schedule } from '../schedule/schedule.ts';
import type { PlannedRole, RolePlan, RoleRecord, RolesData } from './plan.ts';

// What a node is doing about rendering, as data: render-step.ts decides, renderer.ts does it.

/** What the machine reads of the world at an event. */
export interface RenderEnv {
  readonly hostname: string;
  /** Since the epoch. */
  readonly nowMs: number;
  /** Nothing is written or run, so nothing has to be removed later. */
  readonly dryRun: boolean;
  readonly newId: () => string;
}

/** The role of a round that is being looked at or rendered. */
export interface ActiveRole {
  readonly plan: PlannedRole;
  /** Null until its templates were read. */
  readonly fingerprint: string | null;
  /** What was known of it before this round. */
  readonly before: RoleRecord | null;
}

/** One pass over all roles of this node. */
export interface RenderRound {
  readonly id: string;
  readonly schedule: Schedule;
  /** All roles, changed or not. */
  readonly force: boolean;
  /** A round in which nothing is due has no log. */
  readonly hasLog: boolean;
  readonly left: readonly RolePlan[];
  readonly active: ActiveRole | null;
}

export interface RenderState {
  readonly records: ReadonlyMap<string, RoleRecord>;
  readonly current: Schedule | null;
  /** What the scheduler said while it made the current schedule. */
  readonly debug: string;
  readonly rendered: { readonly hash: string; readonly data: JsonObject } | null;
  readonly round: RenderRound | null;
  /** Of the last round. */
  readonly deploymentId: string | null;
  /** A round has to follow, and whether over all roles. */
  readonly wanted: boolean;
  readonly forced: boolean;
  /** Schedule whose changes are in the log. */
  readonly loggedHash: string | null;
  readonly rolesProblem: string | null;
  /** Since the start. */
  readonly failures: number;
  readonly stopped: boolean;
}

export function initialRenderState(records: readonly RoleRecord[]): RenderState {
  return {
    records: new Map(records.map((record) => [record.role, record])),
    current: null,
    debug: '',
    rendered: null,
    round: null,
    deploymentId: null,
    wanted: false,
    forced: false,
    loggedHash: null,
    rolesProblem: null,
    failures: 0,
    stopped: false,
  };
}

export type RenderResult =
  | { readonly ok: true }
  | { readonly ok: false; readonly code: number; readonly error: string };

export type RenderEvent =
  | { readonly kind: 'schedule'; readonly schedule: Schedule; readonly debug: string }
  /** Templates or metadata may have changed, or a wait is over. */
  | { readonly kind: 'recheck' }
  | { readonly kind: 'force' }
  | { readonly kind: 'stop' }
  /** Answers to the effects of the same names. */
  | { readonly kind: 'roles'; readonly told: RolesData | null }
  | { readonly kind: 'roles-failed'; readonly error: string }
  | { readonly kind: 'looked'; readonly fingerprint: string; readonly error: string | null }
  | { readonly kind: 'rendered'; readonly result: RenderResult };

export type RenderEffect =
  | { readonly kind: 'begin' }
  /** `changes`: sentences of the schedule that are in no log yet. */
  | { readonly kind: 'open-log'; readonly id: string; readonly text: string }
  | { readonly kind: 'log-changes'; readonly hash: string; readonly changes: readonly string[] }
  | { readonly kind: 'close-log'; readonly failed: boolean }
  | {
      readonly kind: 'ask-roles';
      readonly id: string;
      readonly schedule: Schedule;
      readonly previous: JsonObject | null;
    }
  /** Read the templates and tell what the result would depend on. */
  | { readonly kind: 'look'; readonly plan: PlannedRole; readonly schedule: Schedule }
  | { readonly kind: 'open-role'; readonly role: string }
  | { readonly kind: 'close-role' }
  | {
      readonly kind: 'render';
      readonly plan: PlannedRole;
      readonly schedule: Schedule;
      readonly id: string;
      readonly previous: JsonObject | null;
    }
  | { readonly kind: 'note'; readonly role: string; readonly line: string }
  | { readonly kind: 'save' }
  /** Look again after so long, unless a round begins before. */
  | { readonly kind: 'wait'; readonly ms: number }
  | { readonly kind: 'changed' };
