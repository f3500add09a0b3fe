import type { Confirmation } from '../../lithos/tree/boot-wait.ts';
import type { TreeStatus } from '../../lithos/tree/status.ts';
import type { RoleStatus } from '../../verwalter/render/renderer.ts';
import type { AppsState } from '../model/state.ts';

export interface Rendered {
  /** Of a schedule that a leader has confirmed. */
  readonly state: AppsState | null;
  readonly roles: readonly Pick<RoleStatus, 'role' | 'error'>[];
}

/** What the tree must learn about its process configs, or null if it needs nothing or they may be outdated. */
export function dueConfirmation({ state, roles }: Rendered, boot: TreeStatus['boot']): Confirmation | null {
  if (boot === undefined) return null;
  // An app whose role has failed still has its former process configs.
  if (roles.some(({ role, error }) => error && Object.keys(state?.apps[role]?.volumes ?? {}).length > 0)) return null;
  // The volumes of a single host cannot continue elsewhere.
  const waitsAtBoot = Object.keys(state?.hosts ?? {}).length > 1;
  return boot.isWaiting || boot.waitsAtBoot !== waitsAtBoot ? { waitsAtBoot } : null;
}
