import { covers } from '../../../src/http/access/covered-roles.ts';

export interface Person {
  readonly name: string;
  readonly role: 'view' | 'act' | 'admin';
  /** For `act`: the roles of the scheduler that the person may act on; null: all. */
  readonly schedulerRoles: readonly string[] | null;
}

export interface Session {
  /** Null: nobody is logged in. */
  readonly person: Person | null;
  /** Whether the pages can be read; null: not known yet. */
  readonly mayRead: boolean | null;
  /** Null: the form is not shown. */
  readonly form: { readonly problem: string | null } | null;
}

/** The session state that the agent reports; null if it is unreachable. */
export type Told = { readonly person: Person | null; readonly mayRead: boolean } | null;

export const ended = 'Your session has ended. Log in to continue on this page.';

export function afterTold(session: Session, told: Told): Session {
  // The pages already show that the agent is unreachable.
  if (told === null) return { ...session, mayRead: session.mayRead ?? true };
  if (told.person !== null) return { ...told, form: null };
  if (session.person !== null) return { ...told, form: { problem: ended } };
  return { ...told, form: session.form ?? (told.mayRead ? null : { problem: null }) };
}

/** The permission that a button needs: admin, or `act` on a scheduler role (null: on all roles). */
export type Need = 'admin' | { readonly schedulerRole: string | null };

export const onlyShowing = 'Only showing: log in to act';

/** Returns why the person may not act, or null if they may. */
export function forbidden(person: Person | null, need: Need): string | null {
  if (person === null) return onlyShowing;
  const { name, role, schedulerRoles } = person;
  if (role === 'admin') return null;
  if (need === 'admin') return `${name} ${mayWords(person)}: this needs an administrator`;
  if (role === 'view') return `${name} ${mayWords(person)}`;
  if (schedulerRoles === null) return null;
  const isAllowed = schedulerRoles.some((each) => covers(each, need.schedulerRole ?? ''));
  return isAllowed ? null : `${name} ${mayWords(person)}`;
}

export function mayWords({ role, schedulerRoles }: Person): string {
  if (role === 'admin') return 'may do everything';
  if (role === 'view') return 'may only read';
  return schedulerRoles === null ? 'may read and act' : `may read, and act on ${schedulerRoles.join(', ')} only`;
}
