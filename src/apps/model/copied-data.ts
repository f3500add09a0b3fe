// What protects a stage that has data from elsewhere. apps/copied.lua decides it.
import type { Mark } from './mark.ts';
import type { RouterOptions } from './router-options.ts';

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
  readonly sources: Readonly<Record<string, RouterOptions>>;
  /** Absent until a release has been accepted. */
  readonly access?: CopiedAccess;
  /** The hash of the generated password. */
  readonly password?: string;
  /** The data may arrive when the routers have applied this schedule. */
  readonly mark: Mark;
  /** The volumes were removed. The record applies again if data returns. */
  readonly dormant?: true;
}

export type CopiedDataAction =
  /** Precedes each copy into a stage. The sender must be able to act on the app `from`. */
  | { readonly action: 'copy-data'; readonly from?: string }
  /** Only for a stage that is `closed`. */
  | { readonly action: 'stage-password'; readonly hash: string };

/** Of the generated password. */
export const stageUser = 'preview';

/** The password is random and long, so its hash needs neither a salt nor rounds. */
export const generatedHashPattern = /^\{SHA\}[A-Za-z0-9+/]{27}=$/;

/** A complete sentence. */
export function copiedAccessText(app: string, access: CopiedAccess): string {
  const consequences: Readonly<Record<CopiedAccess, string>> = {
    source: 'so it has at least the restrictions of its source',
    own: 'and keeps a restriction even if a release has none',
    login: 'so its visitors log in as people of the cluster',
    password: `so it asks for the generated password of the user ${stageUser}`,
    closed: 'so it admits nobody until its next deployment has printed a password',
    public: 'and "login: off" shows it to everybody',
  };
  return `${app} has copied data, ${consequences[access]}.`;
}
