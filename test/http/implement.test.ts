import * as v from 'valibot';
import { expect, it } from 'vitest';
import { whole } from '../../src/base/schema.ts';
import { flag, numeral, repeated, typed } from '../../src/http/declare.ts';
import { type AnyInput, type Contract, targetText } from '../../src/http/endpoint.ts';
import { route } from '../../src/http/implement.ts';
import { type HttpRequest, json, RequestFailure } from '../../src/http/route.ts';
import { router } from '../../src/http/router.ts';

const name = 'PUT /things/:number/*path';
const contract = {
  [name]: {
    access: 'act',
    summary: '',
    params: { number: numeral(whole(1)) },
    query: { brief: flag, limit: v.optional(numeral(), '100'), tag: repeated(v.string()) },
    body: v.object({ size: v.optional(whole()) }),
    answer: typed<{ readonly seen: unknown }>(),
  },
} as const satisfies Contract;

const echo = route(contract, name, ({ params, query, body }) => {
  if (body.size === 13) throw new RequestFailure(409, 'unlucky');
  return json({ seen: { params, query, body } });
});
// @ts-expect-error The answer has another type.
route(contract, name, () => json({ other: 1 }));

function send(input: AnyInput) {
  const url = new URL(targetText(name, { params: { number: 1, path: 'a' }, ...input }), 'http://localhost');
  const match = router([echo]).match('PUT', url.pathname);
  if (match.kind !== 'route') throw new Error(`nothing at ${url}`);
  return echo.handle({ params: match.params, query: url.searchParams, body: input.body } as HttpRequest);
}

it('gives the handler what the client has given', () => {
  const query = { brief: true, limit: 0, tag: ['a&b=c', 'ü +#'] };
  const input = { params: { number: 7, path: 'app@shop/what?/100%' }, query, body: { size: 2 } };
  expect(send(input)).toEqual(json({ seen: input }));
});

it('fills in the defaults', () => {
  expect(send({})).toMatchObject({ json: { seen: { query: { brief: false, limit: 100, tag: [] }, body: {} } } });
});

it.each([
  [{ params: { number: 0, path: 'a' } }, 400, 'number: expected a whole number from 1'],
  [{ query: { limit: '' } }, 400, 'limit: expected a whole number from 0'],
  [{ body: { size: '2' } }, 400, 'size: expected a whole number from 0'],
  [{ body: [] }, 400, 'the body must be an object'],
  [{ body: { size: 13 } }, 409, 'unlucky'],
])('refuses %j', (input, status, error) => {
  expect(send(input)).toEqual({ status, json: { error } });
});
