import { afterEach, expect, it, vi } from 'vitest';
import { mayGetToken } from '../../src/client/clear-text.ts';

afterEach(() => void vi.unstubAllEnvs());

it.each([
  ['http://127.0.0.1:8379', [], '', true],
  ['http://[::1]:8379', [], '', true],
  ['http://localhost:9000', [], '', true],
  ['https://web1.test', [], '', true],
  ['http://web1.test:8379', [], '', false],
  ['http://127.0.0.1.test:8379', [], '', false],
  ['http://web1.test:8379', ['web1.test'], '', true],
  ['http://web1.test:8379', ['ssh://deploy@web1.test', 'web1.test:9000', 'web2.test'], '', false],
  ['http://web1.test:8379', [], 'web2.test, WEB1.test', true],
  ['http://203.0.113.7:8379', [], '203.0.113.0/24', true],
  ['http://203.0.113.7:8379', [], '1,web1.test,203.0.113.0/30', false],
])('%s with the allowed targets %j and the variable %j gets a token: %s', (url, allowed, variable, expected) => {
  vi.stubEnv('STELLWERK_CLEAR_TEXT_HOSTS', variable);
  expect(mayGetToken(url, allowed)).toBe(expected);
});
