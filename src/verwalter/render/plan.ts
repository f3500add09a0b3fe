import { isDeepStrictEqual } from 'node:util';
import { type Backoff, backoffMs } from '../../base/backoff.ts';
import { hashJson } from '../../base/canonical-json.ts';
import { emptyRecord, type Json, type JsonObject } from '../../base/json.ts';
import type { Schedule } from '../schedule/schedule.ts';
import { isTemplatePath, roleNamePattern } from '../scheduler/output.ts';
import { removedVariables, rolesOfNode } from './variables.ts';

/** The state of a role that this node has rendered. It is stored so that a deleted role can be cleaned up. */
export interface RoleRecord {
  readonly role: string;
  readonly template: string;
  /** The merged variables of the last successful render. */
  readonly variables: JsonObject;
  /** Variables and template tree of the last successful render in this process; null = render again. */
  readonly fingerprint: string | null;
  readonly orphaned: boolean;
  /** Its commands may have left something on this node, which has to be removed when the role leaves. */
  readonly touched: boolean;
  readonly failure: RoleFailure | null;
}

export interface RoleFailure {
  readonly code: number;
  readonly error: string;
  readonly count: number;
  /** The fingerprint that failed. A different one is tried immediately. */
  readonly fingerprint: string;
  readonly retryAtMs: number;
}

export interface PlannedRole {
  readonly role: string;
  readonly template: string;
  /** The merged variables, without those that change on every render. */
  readonly variables: JsonObject;
  readonly removed: boolean;
}

export type RolePlan = PlannedRole | { readonly role: string; readonly error: string };

/** Initial and maximum backoff, so that a node that cannot render does not waste its time on retries. */
const retries: Backoff = { firstMs: 10_000, maxMs: 300_000 };

/** Tolerance for small backward adjustments of the clock. */
const slewedMs = 1000;

/** Time until the next retry. If it exceeds the original backoff, the clock was set back and the retry is due. */
export function retryInMs({ retryAtMs, count }: Pick<RoleFailure, 'retryAtMs' | 'count'>, nowMs: number): number {
  const left = retryAtMs - nowMs;
  return left > retryDelayMs(count) + slewedMs ? 0 : Math.max(0, left);
}

export function retryDelayMs(failures: number): number {
  return backoffMs(retries, failures);
}

/** The roles that query.lua returns for a node. They override the schedule. */
export interface RolesData {
  /** Role → its variables. */
  readonly toRender: ReadonlyMap<string, JsonObject>;
  /** Roles that stay on this node but are not rendered now. */
  readonly kept: readonly string[];
}

/** Lists the roles that this node must render for a schedule, including those it no longer has. */
export function planRoles(
  data: JsonObject,
  hostname: string,
  records: Iterable<RoleRecord>,
  told: RolesData | null = null,
): readonly RolePlan[] {
  const plans: RolePlan[] = [];
  const wanted = told?.toRender ?? rolesOfNode(data, hostname);
  const kept = new Set(told?.kept ?? []);
  for (const [role, variables] of wanted) {
    const { template } = variables;
    if (!roleNamePattern.test(role)) plans.push({ role, error: 'not a role name' });
    else if (typeof template !== 'string') plans.push({ role, error: 'no template' });
    else if (!isTemplatePath(template))
      plans.push({ role, error: `template ${template} is not a path below templates/` });
    else plans.push({ role, template, variables, removed: false });
  }
  for (const record of records) {
    if (wanted.has(record.role) || kept.has(record.role) || !record.touched) continue;
    const { role, template } = record;
    plans.push({ role, template, variables: removedVariables(record.variables), removed: true });
  }
  return plans;
}

/** Covers everything that the rendered files depend on, except ids and the time. */
export function fingerprintOf(plan: PlannedRole, treeHash: string, machine: JsonObject): string {
  return hashJson({ variables: plan.variables, removed: plan.removed, tree: treeHash, machine });
}

/**
 * Returns a function like `fingerprintOf`. A schedule shares its unchanged objects with the last one, so the comparison
 * ends early for a role that has not changed.
 */
export function fingerprinter(): { of: typeof fingerprintOf; forgetUnused(): void } {
  type Known = Map<string, { readonly grounds: unknown; readonly fingerprint: string }>;
  let [earlier, used]: [Known, Known] = [new Map(), new Map()];
  return {
    of(plan, treeHash, machine) {
      const [known, grounds] = [earlier.get(plan.role), [plan.variables, plan.removed, treeHash, machine]];
      const isSame = known !== undefined && isDeepStrictEqual(known.grounds, grounds);
      const fingerprint = isSame ? known.fingerprint : fingerprintOf(plan, treeHash, machine);
      used.set(plan.role, { grounds, fingerprint });
      return fingerprint;
    },
    forgetUnused() {
      [earlier, used] = [used, new Map()];
    },
  };
}

/** The variables that a template sees. */
export function templateVariables(
  plan: PlannedRole,
  context: {
    readonly hostname: string;
    readonly schedule: Schedule;
    readonly deploymentId: string;
    readonly version: string;
    readonly machine: JsonObject;
    readonly previous: JsonObject | null;
  },
): JsonObject {
  const variables = Object.assign(emptyRecord<Json>(), plan.variables);
  variables.role = plan.role;
  variables.node ??= context.hostname;
  variables.timestamp = new Date(context.schedule.timestamp).toISOString();
  variables.deployment_id = context.deploymentId;
  variables.verwalter_version = `v${context.version}`;
  variables.full_schedule = context.schedule.data;
  variables.machine = context.machine;
  variables.previous = context.previous;
  variables.removed = plan.removed;
  return variables;
}
