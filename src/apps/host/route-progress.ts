import type { SiteVersions } from '../router/host-router.ts';

/** Far more than the schedules that can arrive during one reload. */
const maxVersions = 100;

/**
 * Finds the schedule whose routes nginx serves while it lags behind. During a series of first deployments it may never
 * have the newest ones, and none of the updates could end.
 */
export class RouteProgress {
  readonly #serials = new Map<string, number>();

  /** `serial` belongs to the present schedule. Returns that of an earlier one, or 0. */
  see({ prepared, answered }: SiteVersions, serial: number): number {
    if (prepared === null) return 0;
    if (prepared === answered) this.#serials.clear();
    this.#serials.set(prepared, serial);
    if (this.#serials.size > maxVersions) this.#serials.delete(this.#serials.keys().next().value as string);
    return answered === null || answered === prepared ? 0 : (this.#serials.get(answered) ?? 0);
  }
}
