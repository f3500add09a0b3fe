import { expect, it } from 'vitest';
import type { Json } from '../../src/base/json.ts';
import { keyOwners } from '../../src/features/access/key-owners.ts';
import { stolenName, stolenRecords } from '../../src/features/access/records.ts';
import { sshLogins } from '../../src/features/access/ssh-logins.ts';
import { generateKey } from '../../src/ssh/private-key.ts';
import { fingerprintOf, keyText } from '../../src/ssh/public-key.ts';
import { signText } from '../../src/ssh/signature.ts';
import { requestChange } from './person-change.ts';

const deploy = generateKey();
const [key, other] = [keyText(generateKey().publicKey), keyText(generateKey().publicKey)];

function cluster() {
  const values = new Map<string, Json>();
  let nowMs = 1_000;
  function apply(body: object, isSeen: (record: string) => boolean): void {
    const all = (kind: string) =>
      new Map(
        [...values].flatMap(([record, value]) =>
          value && isSeen(record) && record.startsWith(`${kind}/`) ? [[record.slice(kind.length + 1), value]] : [],
        ),
      );
    const records = { all, get: (record: string) => values.get(record) ?? null };
    const given = { records, cluster: 'c', sign: (text: string) => signText(text, deploy) };
    const { changes } = requestChange({ role: 'act', digest: 'a'.repeat(64), ...body }, { ...given, nowMs: ++nowMs });
    for (const [record, value] of Object.entries(changes)) values.set(record, value);
  }
  return {
    values,
    change: (name: string, body: object) => apply({ name, ...body }, () => true),
    /** As version 0.5.0, which did not look at the keys of other people. */
    before: (name: string, body: object) => apply({ name, ...body }, (record) => record.endsWith(`/${name}`)),
    logins: () => sshLogins([...values].map(([record, value]) => ({ key: record, value }))).map(({ name }) => name),
  };
}

it('the key of another person is refused until that person is removed', () => {
  const { change, logins } = cluster();
  change('ben', { keys: [key] });
  expect(() => change('ci', { keys: [other, key] })).toThrow(`${fingerprintOf(key)} belongs to ben`);
  change('ben', { remove: true });
  change('benjamin', { keys: [key] });
  expect(logins()).toEqual(['benjamin']);
});

it.each([
  [{ role: 'act' }, { role: 'view' }, ['zoe']],
  [{ role: 'admin' }, { role: 'act' }, ['zoe']],
  [{ role: 'admin' }, { role: 'admin' }, ['builder']],
  [{ role: 'act' }, { schedulerRoles: ['shop'] }, ['zoe']],
  [{ role: 'view' }, { role: 'view', sees: ['shop'] }, ['zoe']],
  [{ schedulerRoles: ['blog'] }, { schedulerRoles: ['shop'] }, []],
  [{ role: 'view', logs: 'all' }, { schedulerRoles: ['shop'] }, []],
])('a stored key of builder (%j) and zoe (%j) logs in as %j', (builder, zoe, expected) => {
  const { before, logins } = cluster();
  before('builder', { ...builder, keys: [key] });
  before('zoe', { ...zoe, keys: [key] });
  expect(logins()).toEqual(expected);
});

it.each([{ remove: true }, { keys: [] }])('%j takes a shared key from all, and only with consent', (body) => {
  const { before, change, logins, values } = cluster();
  before('ben', { keys: [key] });
  before('ci', { keys: [key, other] });
  const ci = values.get('people/ci');
  expect(() => change('ben', body)).toThrow('ben shares a key with ci');
  change('ben', { ...body, endSharedKeys: true });
  expect([logins(), values.get('people/ci')]).toEqual([['ci'], ci]);
});

it('the key of a person whom an earlier version has removed stays invalid', () => {
  const { before, change, logins } = cluster();
  before('ben', { keys: [key] });
  before('ci', { keys: [key] });
  before('ben', { remove: true });
  expect(logins()).toEqual([]);
  change('ci', { role: 'admin' });
  expect(logins()).toEqual([]);
});

it.each(['ben', { unknown: 'form' }])('a stolen key is valid for nobody (its record is %j)', (value) => {
  const { change, values } = cluster();
  change('ci', { keys: [key] });
  values.set(stolenRecords.key(stolenName(fingerprintOf(key))), value);
  const all = (kind: string) =>
    new Map(
      [...values].flatMap(([record, value]) => (record.startsWith(kind) ? [[record.split('/')[1]!, value]] : [])),
    );
  expect(keyOwners(all).size).toBe(0);
});
