import { expect, it } from 'vitest';
import { createTimeline } from '../../src/cluster/timeline.ts';
import { createTwins } from '../../src/cluster/twins.ts';

it('the timeline keeps the last hundred changes of role, and when there last was a leader', () => {
  const timeline = createTimeline();
  expect(timeline.lastStableMs(5)).toBeNull();
  timeline.note('me', { role: 'none', epoch: 0 }, 10);
  timeline.note('me', { role: 'none', epoch: 1 }, 20);
  timeline.note('me', { role: 'leader', epoch: 1 }, 30);
  timeline.note('me', { role: 'leader', epoch: 1 }, 40);
  expect(timeline.lastStableMs(45)).toBe(45);
  timeline.note('me', { role: 'none', epoch: 1 }, 50);
  expect(timeline.changes()).toEqual([
    { at_ms: 10, epoch: 0, role: 'none', leader: null },
    { at_ms: 30, epoch: 1, role: 'leader', leader: 'me' },
    { at_ms: 50, epoch: 1, role: 'none', leader: null },
  ]);
  expect(timeline.lastStableMs(60)).toBe(50);
  for (let epoch = 2; epoch < 300; epoch += 1) {
    timeline.note('me', { role: 'follower', epoch, leaderId: 'you', schedule: null }, 100 * epoch);
  }
  expect(timeline.changes()).toHaveLength(100);
  expect(timeline.changes().at(-1)).toEqual({ at_ms: 29_900, epoch: 299, role: 'follower', leader: 'you' });
});

it('duplicate ids are reported for five minutes, in a limited number', () => {
  const twins = createTwins();
  twins.seen('a', '10.0.0.1:1', 1_000);
  twins.seen('a', '10.0.0.1:1', 2_000);
  const wallMs = 1_800_000_000_000;
  expect(twins.now({ nowMs: 3_000, wallMs })).toEqual([{ id: 'a', addr: '10.0.0.1:1', at_ms: wallMs - 1_000 }]);
  expect(twins.now({ nowMs: 4_000, wallMs: wallMs - 3_600_000 }), 'a clock that was set').toHaveLength(1);
  expect(twins.now({ nowMs: 400_000, wallMs })).toEqual([]);
  for (let port = 0; port < 500; port += 1) twins.seen('a', `10.0.0.1:${port}`, 500_000);
  expect(twins.now({ nowMs: 500_000, wallMs })).toHaveLength(100);
});
