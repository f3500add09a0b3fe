import type { JsonObject } from '../../base/json.ts';
import type { Schedule } from '../schedule/schedule.ts';
import type { PlannedRole, RolePlan, RoleRecord, RolesData } from './plan.ts';

// State of the render machine. render-step.ts computes transitions, and renderer.ts runs their effects.

/** External inputs that the state machine reads at each event. */
export interface RenderEnv {
  readonly hostname: string;
  readonly id?: string | undefined;
  /** Since the epoch. */
  readonly nowMs: number;
  /** Nothing is written or run, so nothing has to be removed later. */
  readonly dryRun: boolean;
  readonly newId: () => string;
}

/** The role that a round is currently inspecting or rendering. */
export interface ActiveRole {
  readonly plan: PlannedRole;
  /** Null until its templates were read. */
  readonly fingerprint: string | null;
  /** Its record before this round. */
  readonly before: RoleRecord | null;
}

/** One pass over all roles of this node. */
export interface RenderRound {
  readonly id: string;
  readonly schedule: Schedule;
  /** Render all roles, even unchanged ones. */
  readonly force: boolean;
  /** A round with nothing to render has no log. */
  readonly hasLog: boolean;
  readonly left: readonly RolePlan[];
  readonly active: ActiveRole | null;
}

export interface RenderState {
  readonly records: ReadonlyMap<string, RoleRecord>;
  readonly current: Schedule | null;
  /** The scheduler's debug output for the current schedule. */
  readonly debug: string;
  readonly rendered: { readonly hash: string; readonly data: JsonObject } | null;
  readonly round: RenderRound | null;
  /** Id of the last round. */
  readonly deploymentId: string | null;
  /** Whether another round must follow, and whether it must render all roles. */
  readonly wanted: boolean;
  readonly forced: boolean;
  /** Schedule whose changes are in the log. */
  readonly loggedHash: string | null;
  readonly rolesProblem: string | null;
  /** Count since startup. */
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
  { readonly ok: true } | { readonly ok: false; readonly code: number; readonly error: string };

export type RenderEvent =
  | { readonly kind: 'schedule'; readonly schedule: Schedule; readonly debug: string }
  /** Templates or metadata may have changed, or a backoff has expired. */
  | { readonly kind: 'recheck' }
  | { readonly kind: 'force' }
  | { readonly kind: 'stop' }
  /** Results of the effects with the same names. */
  | { readonly kind: 'roles'; readonly told: RolesData | null }
  | { readonly kind: 'roles-failed'; readonly error: string }
  | { readonly kind: 'looked'; readonly fingerprint: string; readonly error: string | null }
  | { readonly kind: 'rendered'; readonly result: RenderResult };

export type RenderEffect =
  | { readonly kind: 'begin' }
  /** `changes`: descriptions of schedule changes that are not logged yet. */
  | { readonly kind: 'open-log'; readonly id: string; readonly text: string }
  | { readonly kind: 'log-changes'; readonly hash: string; readonly changes: readonly string[] }
  | { readonly kind: 'close-log'; readonly failed: boolean }
  | {
      readonly kind: 'ask-roles';
      readonly id: string;
      readonly schedule: Schedule;
      readonly previous: JsonObject | null;
    }
  /** Read the templates and report their fingerprint. */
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
  /** Recheck after this time, unless a round starts earlier. */
  | { readonly kind: 'wait'; readonly ms: number }
  | { readonly kind: 'changed' };
