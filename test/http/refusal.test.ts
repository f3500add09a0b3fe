import { expect, it } from 'vitest';
import { withRefusalCode } from '../../src/http/refusal.ts';

it.each([
  [400, 'invalid'],
  [404, 'not-found'],
  [409, 'conflict'],
  [500, 'internal'],
  [503, 'unavailable'],
])('a refusal with the status %i gets the code %s', (status, code) => {
  expect(withRefusalCode(status, { error: 'no', id: 1 })).toEqual({ error: 'no', id: 1, code });
});

it.each([
  ['a specific code', 404, { error: 'no', code: 'no-route' }],
  ['an answer of the scheduler', 200, { error: 'no' }],
  ['an error of Prometheus', 422, { status: 'error', errorType: 'execution', error: 'no' }],
  ['an error of GraphQL', 400, { errors: [{ message: 'no' }] }],
  ['a health check', 503, { ok: false, error: 'no' }],
])('%s stays as it is', (_, status, body) => {
  expect(withRefusalCode(status, body)).toBe(body);
});
