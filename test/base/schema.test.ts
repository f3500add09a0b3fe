import * as v from 'valibot';
import { expect, it } from 'vitest';
import { BadInput, parse, schemaOf, table, text, tryParse, whole } from '../../src/base/schema.ts';

it.each([
  [v.object({ name: v.string() }), {}, 'name: is missing'],
  [v.object({ list: v.array(whole(1, 9)) }), { list: [1, 10] }, 'list.1: expected a whole number from 1 to 9'],
  [v.object({ name: text(/^a$/, 'the letter a') }), { name: 'b' }, 'name: expected the letter a'],
  [v.strictObject({}), { typo: 1 }, 'typo: is not a known field'],
  [v.union([v.string(), v.object({ a: v.object({ b: v.number() }) })]), { a: { b: '' } }, 'a.b: expected number'],
  [table(v.string(), v.number()), { shop: '' }, 'shop: expected number'],
  [table(v.string(), v.number()), [], 'expected an object'],
])('names the field that does not match: %#', (schema, value, message) => {
  expect(() => parse(schema, value)).toThrow(new BadInput(message));
  expect(tryParse(schema, value)).toBeUndefined();
});

it.each([v.number(), v.picklist(['a']), text(/^a$/), v.pipe(v.string(), v.maxLength(2)), v.pipe(v.string(), v.url())])(
  'keeps a refused value out of the message: %#',
  (schema) => {
    expect(() => parse(v.object({ value: schema }), { value: 'hunter2' })).toThrow(/^value: (?!.*hunter2)/);
  },
);

it('keeps every key of a table', () => {
  const given = JSON.parse('{"constructor": 1, "prototype": 2, "__proto__": 3}');
  expect(Object.entries(parse(table(v.string(), v.number()), given))).toEqual(Object.entries(given));
});

it('compiles a schema only for the type that it equals', () => {
  interface Lease {
    readonly holder: string | null;
    readonly votes: readonly { readonly at: number; readonly late?: true }[];
  }
  const votes = v.array(v.object({ at: v.number(), late: v.exactOptional(v.literal(true)) }));
  const holder = v.nullable(v.string());
  // @ts-expect-error It would refuse null.
  schemaOf<Lease>()(v.object({ holder: v.string(), votes }));
  // @ts-expect-error It would drop `late`.
  schemaOf<Lease>()(v.object({ holder, votes: v.array(v.object({ at: v.number() })) }));
  // @ts-expect-error It would accept a lease without votes.
  schemaOf<Lease>()(v.object({ holder, votes: v.optional(votes) }));
  const lease = { holder: null, votes: [{ at: 1, late: true }] };
  expect(parse(schemaOf<Lease>()(v.object({ holder, votes })), lease)).toEqual(lease);
});
