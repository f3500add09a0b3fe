import { isObject, type JsonObject } from '../../base/json.ts';
import { rolesOfNode } from '../render/variables.ts';

// The blast-radius guard: one wrong metric or one typo must not stop half of a cluster.

/**
 * A schedule that would stop too many instances at once, or drop apps. The previous one stays in effect until an
 * operator decides or the scheduler's output changes.
 */
export interface Held {
  readonly hash: string;
  readonly data: JsonObject;
  /** Instance counts of the current schedule and of the held one. */
  readonly before: number;
  readonly after: number;
  /** The apps that it drops although nobody removed them. */
  readonly apps?: readonly string[];
}

/** A normal off-peak scale-down stops less than half. Anything larger deserves a review. */
export const defaultMaxShrink = 0.5;

/** Instances of the daemons of each role on all nodes, as the nodes will see them. */
export function instancesByRole(data: JsonObject): ReadonlyMap<string, number> {
  const sums = new Map<string, number>();
  for (const host of Object.keys(isObject(data.nodes) ? data.nodes : {})) {
    for (const [role, { daemons }] of rolesOfNode(data, host)) {
      if (!isObject(daemons)) continue;
      for (const daemon of Object.values(daemons)) {
        const count = isObject(daemon) ? daemon.instances : undefined;
        if (typeof count === 'number' && count >= 0) sums.set(role, (sums.get(role) ?? 0) + count);
      }
    }
  }
  return sums;
}

export function countInstances(data: JsonObject): number {
  return [...instancesByRole(data).values()].reduce((sum, count) => sum + count, 0);
}

interface Hashed {
  readonly hash: string;
  readonly data: JsonObject;
}

/** Returns the schedule as `Held`, or null if it may be published. */
export function heldBack(present: Hashed | null, next: Hashed, maxShrink: number): Held | null {
  if (present === null || present.hash === next.hash) return null;
  const before = countInstances(present.data);
  if (before === 0) return null;
  const after = countInstances(next.data);
  return before - after > maxShrink * before ? { hash: next.hash, data: next.data, before, after } : null;
}

/**
 * A scheduler that never sees its own output may put the time into each one. The hold keeps its first hash while it
 * means the same, so that an operator can name it.
 */
export function heldForApps(present: Hashed, next: Hashed, apps: readonly string[], earlier: Held | null): Held {
  const after = countInstances(next.data);
  const hash = earlier?.after === after && earlier.apps?.join() === apps.join() ? earlier.hash : next.hash;
  return { hash, data: next.data, before: countInstances(present.data), after, apps };
}

export function droppedText(apps: readonly string[]): string {
  return `drops the ${apps.length === 1 ? 'app' : 'apps'} ${apps.join(', ')}, which nobody removed`;
}

export function heldText({ hash, before, after, apps }: Held, maxShrink: number): string {
  if (apps !== undefined) return `the new schedule ${hash.slice(0, 8)} ${droppedText(apps)}; the old one stays`;
  return (
    `the new schedule ${hash.slice(0, 8)} would stop ${before - after} of ${before} instances at once, more than ` +
    `${Math.round(maxShrink * 100)} %, and neither an action nor new metadata says why; the old one stays. ` +
    'POST /v1/guard with {"decision": "apply" or "discard", "hash"} decides'
  );
}
