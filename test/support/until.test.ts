import { expect, test } from 'vitest';
import { until, untilPasses } from './until.ts';

const refuse = (): never => {
  throw new Error('refused');
};

test('until returns the first truthy result', async () => {
  const results = [false, null, undefined, 0, '', 'found', 'later'];
  expect(await until(() => results.shift())).toBe('found');
});

test('an error of the probe ends the wait, unless errors are retried', async () => {
  await expect(until(refuse)).rejects.toThrow(/^refused$/);
  let calls = 0;
  expect(await until(() => (++calls < 3 ? refuse() : calls), { retryErrors: true })).toBe(3);
});

test('the error names the condition, the last error and the details', async () => {
  const waiting = until(refuse, { what: 'a leader', limitMs: 10, retryErrors: true, tell: async () => ({ peers: 0 }) });
  await expect(waiting).rejects.toThrow('not within 0.01 s: a leader\nrefused\n{"peers":0}');
  await expect(until(() => false, { limitMs: 0, tell: refuse })).rejects.toThrow('() => false\nno details: refused');
});

test('untilPasses accepts any result of a check that does not throw', async () => {
  let calls = 0;
  expect(await untilPasses(() => (++calls < 3 ? refuse() : 0))).toBe(0);
  expect(calls).toBe(3);
});
