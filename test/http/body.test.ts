import { expect, it } from 'vitest';
import { parseBody } from '../../src/http/body.ts';

it.each([
  ['s3cret', 'a syntax error'],
  ['{"value": s3cret}', 'a syntax error'],
  ['at position 1234', 'a syntax error'],
  ['{"value": "s3cret" x}', 'a syntax error at position 19 (line 1 column 20)'],
])('the refusal of the body %s has no part of it', (text, reason) => {
  expect(parseBody(Buffer.from(text), 'application/json', false)).toEqual({
    kind: 'refused',
    status: 400,
    error: `the body is not JSON: ${reason}`,
  });
});

it('the refusal of CBOR does not quote a repeated key', () => {
  const entry = [0x66, ...Buffer.from('s3cret'), 0x01];
  const parsed = parseBody(Buffer.from([0xa2, ...entry, ...entry]), 'application/cbor', false);
  expect(parsed).toMatchObject({ status: 400, error: expect.not.stringContaining('s3cret') });
});
