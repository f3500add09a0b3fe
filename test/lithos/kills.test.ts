import { expect, it } from 'vitest';
import { killFindings } from '../../src/agent/problems/kills.ts';
import { killsAfter, recentKills } from '../../src/lithos/tree/kills.ts';

const knot = { pid: 1, instanceJson: '', killTimeoutMs: 10_000, normalExitCodes: [] };
const stopped = (process = 'db-r1-0', sandbox = 'app@shop') => ({
  ...{ name: `${sandbox}/${process}.0`, sandbox, process },
  ...{ knot, stopSentAtMs: 5 as number | null, killSent: false },
});
const killed = { killed: true, signal: 9, oomKills: 0 };

it.each([
  ['the knot says so', stopped(), killed, 1],
  ['a knot of version 0.2.0 reports SIGKILL after a stop', stopped(), { signal: 9, oomKills: 0 }, 1],
  ['the tree has killed the knot', { ...stopped(), killSent: true }, null, 1],
  ['SIGKILL is the stop signal', stopped(), { ...killed, killed: false }, 0],
  ['the kernel lacked memory', stopped(), { signal: 9, oomKills: 1 }, 0],
  ['nobody asked for a stop', { ...stopped(), stopSentAtMs: null }, { signal: 9, oomKills: 0 }, 0],
])('counts the kills if %s', (_, ended, status, count) => {
  expect(killsAfter([], ended, status, 100)).toHaveLength(count);
});

it('forgets a kill after 15 minutes, or when the same instance stops in time', () => {
  const kills = killsAfter([], stopped(), killed, 0);
  expect([recentKills(kills, 899_000), recentKills(kills, 900_000)]).toEqual([kills, []]);
  expect(killsAfter(kills, stopped(), { killed: false, signal: null, oomKills: 0 }, 1)).toEqual([]);
});

it('is one problem for each process, in the terms of its configuration', () => {
  const all = [stopped('web-r1-0'), stopped('web-r1-1'), stopped('cache', 'site')];
  expect(killFindings(all.flatMap((each) => killsAfter([], each, killed, 7)))).toMatchObject([
    {
      kind: 'instance-killed',
      instance: 'app@shop/web-r1-1.0',
      message: 'shop/web did not end within 10 s after its stop signal and was killed (2 instances)',
      advice: expect.stringMatching(/init: true.* in stellwerk.yaml.*stop-within/),
    },
    { subject: 'site/cache', sinceMs: 7, advice: expect.stringContaining('kill-timeout in the container config') },
  ]);
});

it('does not record the container of stellwerk doctor', () => {
  expect(killsAfter([], { ...stopped(), sandbox: 'stellwerk-doctor' }, killed, 0)).toEqual([]);
});
