import { expect, it } from 'vitest';
import type { AppState } from '../../src/apps/model/state.ts';
import type { Json } from '../../src/base/json.ts';
import { formerKeysOf } from '../../src/features/access/agent/change-person.ts';
import { signedBy } from '../../src/features/access/agent/signed-releases.ts';
import { grantsOf, keysOf } from '../../src/features/access/person.ts';
import { grantRecords } from '../../src/features/access/records.ts';
import { generateKey } from '../../src/ssh/private-key.ts';
import { fingerprintOf, keyText } from '../../src/ssh/public-key.ts';
import { signText } from '../../src/ssh/signature.ts';
import { grantText } from '../../src/sync/trust/grant.ts';
import type { Ticket } from '../../src/sync/trust/ticket.ts';
import { requestChange } from './person-change.ts';

const [deploy, master] = [generateKey(), generateKey()];
const [first, second] = [keyText(generateKey().publicKey), keyText(generateKey().publicKey)];
const ben = { name: 'ben', role: 'act', digest: 'a'.repeat(64) };

function agent(signs = true) {
  const values = new Map<string, Json>();
  const records = {
    get: (key: string) => values.get(key) ?? null,
    all: (kind: string) =>
      new Map(
        [...values].flatMap(([key, value]) => (value && key.startsWith(kind) ? [[key.split('/')[1]!, value]] : [])),
      ),
  };
  const sign = signs ? (text: string) => signText(text, deploy) : null;
  return {
    values,
    change(body: object) {
      const { changes, answer } = requestChange(body, { records, cluster: 'c', sign, nowMs: 1_000 });
      for (const [key, value] of Object.entries(changes)) values.set(key, value);
      return answer;
    },
    grants: () => grantsOf(grantRecords.all(records), 'ben'),
    keys: () => keysOf(grantRecords.all(records), 'ben'),
    former: () => formerKeysOf(records, 'ben'),
  };
}

function ofMaster(time = 500) {
  return signText(grantText({ cluster: 'c', name: 'ben', holder: first, paths: ['/apps', '/releases'], time }), master);
}

it('a change of rights keeps all keys, with later grants', () => {
  const { change, grants } = agent();
  change({ ...ben, keys: [first, second] });
  change({ ...ben, schedulerRoles: ['blog'] });
  const paths = ['/apps/blog', '/releases/blog'];
  expect(grants()).toMatchObject([first, second].map((holder) => ({ holder, paths, time: 1_001 })));
});

it.each([true, false])('a new token keeps the grant of a master key (the agent signs: %s)', (signs) => {
  const { change, grants } = agent(signs);
  change({ ...ben, uploadGrant: ofMaster() });
  const before = grants();
  change(ben);
  expect(grants()).toEqual(before);
  expect(before.map(({ key }) => key)).toEqual(
    [...(signs ? [deploy] : []), master].map((key) => keyText(key.publicKey)),
  );
  expect(change({ ...ben, role: 'view' }).endsUploads).toBe(signs ? undefined : true);
});

it('a later first grant ends the further keys', () => {
  const { change, values, keys } = agent();
  change({ ...ben, keys: [first, second] });
  values.set(grantRecords.key('ben'), { ...ofMaster(2_000) });
  expect(keys()).toEqual([first]);
});

it('only the keys that were lost last count as former ones', () => {
  const { change, former, keys } = agent();
  for (const key of [first, second]) change({ ...ben, keys: [key] });
  change({ name: 'ben', remove: true });
  expect([former(), keys()]).toEqual([[fingerprintOf(second)], []]);
});

it('distrust spares what another key has signed, and the images of earlier releases', () => {
  const day = 86_400_000;
  const ticket = (path: string, time: number, key = first) => ({ path, time, key, id: 'x', mode: 'append' }) as Ticket;
  const releases = [1, 2].map((number) => ({ number, id: `r${number}`, at: number * 10 * day, images: 'db' }));
  const apps = [{ name: 'shop', release: 2, releases } as unknown as AppState];
  const tickets = [
    ticket('/releases/shop/r1', 10 * day),
    ticket('/releases/shop/r2', 20 * day),
    ticket('/apps/shop/db', 20 * day),
  ];
  const numbers = (since: number, ...more: readonly Ticket[]) =>
    signedBy([fingerprintOf(first)], since, [...tickets, ...more], apps).releases.map(({ number }) => number);
  expect([numbers(0), numbers(15 * day)]).toEqual([[1, 2], [2]]);
  expect(numbers(15 * day, ticket('/releases/shop/r2', day, second))).toEqual([]);
});

it('distrust includes the releases that a host has signed for the browser of that person', () => {
  const release = { number: 1, id: 'r1', at: 10, images: 'db', by: 'ben', occasion: { code: 'browser' } };
  const apps = [{ name: 'shop', release: 1, releases: [release] } as unknown as AppState];
  const count = (since: number, person: string) => signedBy([], since, [], apps, person).releases.length;
  expect([count(0, 'ben'), count(11, 'ben'), count(0, 'anna')]).toEqual([1, 0, 0]);
});
