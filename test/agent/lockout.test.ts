import { expect, it } from 'vitest';
import { loginUrl } from '../../src/features/access/command/people.ts';
import { isLastAdmin, lossOf } from '../../src/features/access/lockout.ts';
import type { PersonView } from '../../src/features/access/people-api.ts';

const nora: PersonView = { name: 'nora', role: 'admin', schedulerRoles: null, at: 0, keys: ['a', 'b'] };

it.each<[Partial<PersonView> | null, string | null]>([
  [null, 'removal'],
  [{ role: 'act' }, 'role'],
  [{ keys: [] }, 'keys'],
  [{ expires: 5 }, 'expiry'],
  [{ keys: ['b'] }, null],
  [{}, null],
])('an administrator with the change %j loses: %s', (change, loss) => {
  expect(lossOf(nora, change && { ...nora, ...change })).toBe(loss);
  expect(lossOf({ ...nora, role: 'act' }, change && { ...nora, ...change })).toBeNull();
});

it('only another administrator whose time is not over can help', () => {
  const beside = (other: Partial<PersonView>) => isLastAdmin([{ ...nora, name: 'ben', ...other }, nora], 'nora', 10);
  expect([{}, { expires: 11 }, { expires: 10 }, { role: 'act' as const }].map(beside)).toEqual([
    false,
    false,
    true,
    true,
  ]);
});

it.each([
  ['ssh://ship@web1:2222', true, 'ssh://ship@web1:2222'],
  ['ssh://root@web1', true, 'ssh://deploy@web1'],
  ['ssh://nora@web1', false, 'ssh://deploy@web1'],
  ['10.0.0.1:8379', false, 'ssh://deploy@10.0.0.1'],
])('a colleague of someone who uses %s (remembered: %s) gets %s', (target, isRemembered, url) => {
  expect(loginUrl(target, isRemembered)).toBe(url);
});
