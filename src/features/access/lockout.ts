// Finds the changes with which the last administrator would end her own access. The command and the agent both ask.
import type { PersonView } from './people-api.ts';

export type Lockout = 'removal' | 'role' | 'keys' | 'expiry';

type Access = Pick<PersonView, 'role' | 'expires' | 'keys'>;

/** What an administrator loses. `after` is null for a removal. */
export function lossOf(before: Access | undefined, after: Access | null): Lockout | null {
  if (before?.role !== 'admin') return null;
  if (after === null) return 'removal';
  if (after.role !== 'admin') return 'role';
  // `setup` shows no token, so a key is often the only way in.
  if (before.keys?.length && after.keys?.length === 0) return 'keys';
  return (after.expires ?? Infinity) < (before.expires ?? Infinity) ? 'expiry' : null;
}

export function isLastAdmin(people: readonly PersonView[], name: string, nowMs: number): boolean {
  const [first, ...others] = people.filter(({ role, expires = Infinity }) => role === 'admin' && expires > nowMs);
  return first?.name === name && others.length === 0;
}

const effects: Readonly<Record<Lockout, string>> = {
  removal: 'this ends your access',
  role: 'this ends your right to administrate',
  keys: 'this removes your last key',
  expiry: 'this makes your access expire',
};

export function lockoutText(lockout: Lockout): string {
  return `you are the only administrator, and ${effects[lockout]}. Only root on a host could then restore it`;
}

/** The command with which another administrator takes the loss back. */
export function wayBack(lockout: Lockout, name: string): string {
  const ways: Readonly<Record<Lockout, string>> = {
    removal: `stellwerk users add ${name} KEY.pub --role admin`,
    role: `stellwerk users change ${name} --role admin`,
    keys: `stellwerk users change ${name} --add-key KEY.pub`,
    expiry: `stellwerk users change ${name} --expires never`,
  };
  return ways[lockout];
}
