// The rights that the options of `stellwerk users` and the form of the web UI give a person.
import type { TokenRole } from '../../http/access/rights.ts';
import type { Rights } from './people-api.ts';

export interface RightsOptions {
  readonly role?: TokenRole;
  readonly apps?: readonly string[];
  /** True: given without names. */
  readonly logs?: readonly string[] | boolean;
  readonly seeOnly?: readonly string[] | true;
  readonly seeAll?: true;
  /** Milliseconds from now. */
  readonly expires?: number | 'never';
}

/** What no option names stays as it is. */
export function wishedRights(former: Rights | undefined, options: RightsOptions, nowMs: number): Rights {
  const { apps, seeOnly } = options;
  const role = apps === undefined ? (options.role ?? former?.role ?? 'act') : 'act';
  const schedulerRoles = apps ?? (options.role === undefined ? (former?.schedulerRoles ?? null) : null);
  // The agent explains why these options need a limited role, and the former values end with it.
  const kept = role === 'view' || schedulerRoles !== null ? former : undefined;
  const logs = options.logs === true ? 'all' : (options.logs ?? kept?.logs);
  const sees = seeOnly === true ? [] : (seeOnly ?? (options.seeAll ? undefined : kept?.sees));
  const expires = typeof options.expires === 'number' ? nowMs + options.expires : (options.expires ?? former?.expires);
  return {
    role,
    schedulerRoles,
    ...(logs && { logs }),
    ...(sees && { sees }),
    ...(typeof expires === 'number' && { expires }),
  };
}
