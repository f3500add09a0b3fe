// What protects a stage that has data from elsewhere. apps/copied.lua decides it.
import type { Mark } from './mark.ts';
import type { RouterOptions } from './router-options.ts';

export type SourceRestrictions = Pick<RouterOptions, 'basicAuth' | 'allow' | 'login' | 'loginExempt'>;

/**
 * - `source`: the restrictions of the apps that the data comes from, together with its own.
 * - `own`: only its own, because these apps have none.
 * - `login`, `password`: neither has any, so it gets the login of the team, or a generated password.
 * - `closed`: it needs such a password, and admits nobody until a command has generated one.
 * - `public`: neither has any, and the project has opened it.
 */
export type CopiedAccess = 'source' | 'own' | 'login' | 'password' | 'closed' | 'public';

export interface CopiedData {
  /** By app: its last known restrictions. A dump or an archive has no known source. */
  readonly sources: Readonly<Record<string, SourceRestrictions>>;
  /** Absent until a release has been accepted. */
  readonly access?: CopiedAccess;
  /** The hash of the generated password. */
  readonly password?: string;
  /** The data may arrive when the routers have applied this schedule. */
  readonly mark: Mark;
  /** The volumes were removed. The record applies again if data returns. */
  readonly dormant?: true;
}
