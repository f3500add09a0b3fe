import { expect, it } from 'vitest';
import { redactCredentials } from '../../src/base/credentials.ts';

it.each([
  ['http://user:pw@host:9090/write', 'http://***@host:9090/write'],
  ['https://TOKEN@host/', 'https://***@host/'],
  ['https://user:a/b?c#d@e@host/x', 'https://***@host/x'],
  ['at postgres://a:b@db/x and redis://:c@cache', 'at postgres://***@db/x and redis://***@cache'],
  ['http://influx/write?db=main&u=anna&p=pw', 'http://influx/write?db=main&u=anna&p=***'],
  ['"https://host/?X-Api-Key=k&access_token=t"; no', '"https://host/?X-Api-Key=***&access_token=***"; no'],
])('masks the credentials in %s', (text, masked) => {
  expect([redactCredentials(text), redactCredentials(masked)]).toEqual([masked, masked]);
});

it.each(['app@shop/web.0 at http://host:80/x', 'https://npm.test/@scope/name', 'https://registry:5000/db@sha256:ab'])(
  'leaves %s as it is',
  (text) => expect(redactCredentials(text)).toBe(text),
);

it('masks known secrets anywhere, except for very short ones', () => {
  expect(redactCredentials('401 for hunter22, hunter', ['1', '', 'hunter', 'hunter22'])).toBe('401 for ***, ***');
});
