import { describe, expect, it } from 'vitest';
import { forbidden } from '../../web/src/session/forbidden.ts';
import { afterTold, ended, type Person, type Session } from '../../web/src/session/person.ts';

const anna: Person = { name: 'anna', role: 'act', schedulerRoles: ['web'] };
const begin: Session = { person: null, mayRead: null, form: null };

describe('the session of the UI', () => {
  it('shows the form only if reading requires a login', () => {
    expect(afterTold(begin, { person: null, mayRead: false })).toEqual({
      person: null,
      mayRead: false,
      form: { problem: null },
    });
    expect(afterTold(begin, { person: null, mayRead: true })).toEqual({ person: null, mayRead: true, form: null });
    expect(afterTold(begin, { person: anna, mayRead: true })).toEqual({ person: anna, mayRead: true, form: null });
  });

  it('reports that it has ended, even if reading is still allowed', () => {
    const held: Session = { person: anna, mayRead: true, form: null };
    for (const mayRead of [true, false]) {
      const after = afterTold(held, { person: null, mayRead });
      expect(after).toEqual({ person: null, mayRead, form: { problem: ended } });
      expect(afterTold(after, { person: null, mayRead })).toEqual(after);
    }
  });

  it('persists while the agent is unreachable', () => {
    const held: Session = { person: anna, mayRead: true, form: null };
    expect(afterTold(held, null)).toEqual(held);
    expect(afterTold(begin, null).mayRead).toBe(true);
  });
});

describe('a button', () => {
  it.each([
    [null, 'admin', 'Only showing: log in to act'],
    [{ ...anna, role: 'view', schedulerRoles: null }, { schedulerRole: 'web' }, 'anna may only read'],
    [anna, { schedulerRole: 'web' }, null],
    [anna, { schedulerRole: 'db' }, 'anna may read, and act on web only'],
    [anna, { schedulerRole: null }, 'anna may read, and act on web only'],
    [{ ...anna, schedulerRoles: null }, { schedulerRole: null }, null],
    [{ ...anna, schedulerRoles: null }, 'admin', 'anna may read and act: this needs an administrator'],
    [{ ...anna, role: 'admin', schedulerRoles: null }, 'admin', null],
  ] as const)('of %j that needs %j says %j', (person, need, words) => {
    expect(forbidden(person, need)).toBe(words);
  });
});
