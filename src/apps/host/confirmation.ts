import type { Confirmation } from '../../lithos/tree/boot-wait.ts';
import type { TreeStatus } from '../../lithos/tree/status.ts';
import type { RoleStatus } from '../../verwalter/render/renderer.ts';
import { sandboxOf } from '../model/names.ts';
import { type AppsState, appsOf } from '../model/state.ts';
import type { LocalInstance } from './containers.ts';

export interface Rendered {
  /** This host has rendered the schedule of the present leader. */
  readonly isCurrent: boolean;
  /** It was removed from the cluster, whose volumes have probably continued elsewhere. */
  readonly isRemoved: boolean;
  /** False: the standby of an app may have taken it over, or a copy may be ahead of its volume. */
  readonly isCleared?: boolean;
  readonly state: AppsState | null;
  readonly locals?: readonly Pick<LocalInstance, 'container' | 'instance'>[];
  readonly roles: readonly Pick<RoleStatus, 'role' | 'error'>[];
}

/** What the tree must learn about its process configs, or null if it needs nothing or they may be outdated. */
export function dueConfirmation(
  { isCurrent, isRemoved, isCleared = true, state, roles, locals = [] }: Rendered,
  tree: Pick<TreeStatus, 'boot' | 'containers'> | null,
): Confirmation | 'outdated' | null {
  if (tree === null) return null;
  const { boot, containers } = tree;
  if (isRemoved) return (boot.isWaiting || boot.isAlone) && !boot.isRefused ? 'outdated' : null;
  if (!isCurrent || (boot.isWaiting && !isCleared)) return null;
  // A role that has failed, as on a full disk, still has its former process configs. They may name withdrawn instances.
  const stale = roles.flatMap(({ role, error }) => (error ? sandboxOf(role) : []));
  const isWanted = (name: string): boolean =>
    locals.some(
      ({ container, instance }) => container === name && !(instance.held || instance.leaving || instance.stopping),
    );
  if (containers.some(({ name, sandbox, unconfirmed }) => unconfirmed && stale.includes(sandbox) && !isWanted(name)))
    return null;
  // The volumes of a single host can continue only in another site.
  const waitsAtBoot = Object.keys(state?.hosts ?? {}).length > 1 || appsOf(state).some(({ standby }) => standby);
  return boot.isWaiting || boot.isAlone || boot.waitsAtBoot !== waitsAtBoot ? { waitsAtBoot } : null;
}
