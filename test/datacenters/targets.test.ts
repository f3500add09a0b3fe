import { expect, test } from 'vitest';
import { targetResolver } from '../../src/datacenters/targets.ts';

const targets = [
  { kind: 'name', name: 'ams.example', port: 8383 },
  { kind: 'address', addr: '10.0.0.1:8383' },
] as const;

test('a name that stops resolving keeps its addresses', async () => {
  const answers = [[{ address: '10.2.0.1' }]];
  const resolve = targetResolver(async () => answers.pop() ?? Promise.reject(new Error('ENOTFOUND')));
  const addrs = ['10.2.0.1:8383', '10.0.0.1:8383'];
  expect(await resolve(targets)).toEqual({ addrs, problems: [] });
  expect(await resolve(targets)).toEqual({ addrs, problems: ['ams.example:8383: ENOTFOUND'] });
});

test('a name server that hangs holds up no other target, and is asked once', async () => {
  const waiting: ((found: { address: string }[]) => void)[] = [];
  const resolve = targetResolver(() => new Promise((answer) => waiting.push(answer)), 10);
  await resolve(targets);
  expect(await resolve(targets)).toEqual({
    addrs: ['10.0.0.1:8383'],
    problems: [expect.stringContaining('not answered')],
  });
  expect(waiting).toHaveLength(1);
  waiting[0]?.([{ address: '10.2.0.1' }]);
  expect((await resolve(targets)).addrs).toContain('10.2.0.1:8383');
});
