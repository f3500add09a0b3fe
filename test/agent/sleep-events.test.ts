import { expect, it } from 'vitest';
import { sleepEvents } from '../../src/agent/events/of-sleep.ts';
import type { EventRecord } from '../../src/agent/events/record.ts';
import type { SleepReport } from '../../src/lithos/sleep/api.ts';

const minute = 60_000;

function eventsOf(report: SleepReport, last?: EventRecord): readonly EventRecord[] {
  const network = {
    address: '',
    listens: [],
    port: null,
    ports: [],
    isServing: false,
    door: 'shut',
    refused: {},
    ...report,
  } as const;
  const container = { name: 'app@shop/web-r1-0.0', sandbox: 'app@shop', process: 'web-r1-0', network };
  return sleepEvents('web1', [container], () => last);
}

it('records each sleep once, and counts those that follow within an hour', () => {
  const at = (minutes: number): SleepReport => ({ sleep: { sinceMs: minutes * minute, idleMs: minute } });
  const [first] = eventsOf(at(10));
  expect(first).toMatchObject({ kind: 'sleep', level: 'info', app: 'shop', host: 'web1', at: 10 * minute });
  expect(eventsOf(at(10), first)).toEqual([]);
  expect(eventsOf(at(30), first)).toMatchObject([{ id: first?.id, count: 2, lastAt: 30 * minute }]);
  expect(eventsOf(at(80), first)).toMatchObject([{ at: 80 * minute, version: 1 }]);
});

it('records no sleep for an instance that is still asleep after a reboot', () => {
  expect(eventsOf({ sleep: { sinceMs: minute } })).toEqual([]);
});
