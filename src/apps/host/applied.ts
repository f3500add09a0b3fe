import type { AppFacts } from '../model/host-facts.ts';

export interface Progress {
  /** Of the present schedule. */
  readonly serial: number;
  readonly hasDoors: boolean;
  /** The tree has its process configs. */
  readonly hasRoles: boolean;
  readonly hasRoutes: boolean;
  /** The serial of the earlier schedule whose routes nginx serves, or 0. */
  readonly lagging: number;
}

/** The newest serial of the state that is in effect in the doors, the process configs and the router. */
export function appliedAfter(
  before: AppFacts['applied'],
  { serial, hasDoors, hasRoles, hasRoutes, lagging }: Progress,
): AppFacts['applied'] {
  const doors = hasDoors ? serial : before.doors;
  return {
    doors,
    roles: hasRoles ? serial : before.roles,
    routes: hasDoors && hasRoutes ? serial : Math.max(before.routes, Math.min(doors, lagging)),
  };
}
