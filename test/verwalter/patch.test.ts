import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { canonicalJson } from '../../src/base/canonical-json.ts';
import type { JsonObject } from '../../src/base/json.ts';
import type { Event } from '../../src/verwalter/decide/state.ts';
import { fetchSchedule, scheduleReplies } from '../../src/verwalter/schedule/fetch.ts';
import { patched, patchOf, sharing } from '../../src/verwalter/schedule/patch.ts';
import { scheduleText } from '../../src/verwalter/schedule/schedule-text.ts';

const overTheWire = <T>(value: T): T => JSON.parse(JSON.stringify(value));

it('a patch gives exactly the other object, with the order of its keys', async () => {
  const key = fc.constantFrom('a', 'b', 'c', '1', '0', '__proto__', 'constructor');
  const object = fc
    .object({ key, maxDepth: 3, values: [fc.constantFrom(null, 0, 1, '', 'x', false)] })
    .map((each) => overTheWire(each) as JsonObject);
  await fc.assert(
    fc.property(object, object, (before, after) => {
      expect(JSON.stringify(patched(before, overTheWire(patchOf(before, after))))).toBe(JSON.stringify(after));
    }),
    { numRuns: 150 },
  );
});

it('the text of a schedule that shares objects with the last one is that of a new one', async () => {
  const key = fc.constantFrom(...'abcdefghijk"', '10', '9', '__proto__');
  const table = (value: fc.Arbitrary<unknown>) => fc.dictionary(key, value, { maxKeys: 12, size: 'max' });
  const object = table(fc.oneof(fc.constantFrom(null, 'é', [{ b: 1, a: 2 }]), table(table(fc.nat(1))))).map(
    (each) => overTheWire(each) as JsonObject,
  );
  await fc.assert(
    fc.property(object, object, (before, changes) => {
      for (const data of [before, sharing(before, overTheWire({ ...before, ...changes }))])
        expect(scheduleText(data)).toEqual({ json: JSON.stringify(data), canonical: canonicalJson(data) });
    }),
    { numRuns: 50 },
  );
});

it('a follower gets only the changes if the peer still has its schedule, and otherwise the whole', async () => {
  const roles = Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`role${index}`, { version: 1 }]));
  const scheduleOf = (hash: string, data: JsonObject) => ({ timestamp: 1, origin: 'leader', hash, data });
  const [old, next] = [
    scheduleOf('old', { roles }),
    scheduleOf('next', { roles: { ...roles, role7: { version: 2 } } }),
  ];
  const reply = scheduleReplies();
  const bytesOfFetch = async (answer: (since: string | null) => unknown) => {
    const events: Event[] = [];
    let bytes = 0;
    const getJson = async (_: string, path: string) => {
      const text = JSON.stringify(answer(new URL(path, 'http://leader').searchParams.get('since')));
      bytes += text.length;
      return JSON.parse(text);
    };
    await fetchSchedule({ getJson }, { kind: 'fetch', request: 1, addr: 'leader', hash: 'next' }, old, (event) =>
      events.push(event),
    );
    expect(events).toEqual([{ kind: 'fetched', request: 1, body: next }]);
    return bytes;
  };
  expect(await bytesOfFetch((since) => reply(next, since === 'old' ? old : null))).toBeLessThan(300);
  expect(await bytesOfFetch(() => reply(next, null))).toBe(JSON.stringify(next).length);
});
