import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { timeText } from '../../src/base/time-text.ts';
import { parseMoment } from '../../src/cli/apps/volume/time.ts';

// Summer time has begun in the night before.
const nowMs = Date.parse('2026-03-29T12:30:00+02:00');

describe('--at in Berlin', () => {
  beforeAll(() => void vi.stubEnv('TZ', 'Europe/Berlin'));
  afterAll(() => void vi.unstubAllEnvs());

  it.each([
    ['12:03', '2026-03-29T10:03:00.000Z'],
    ['9:05', '2026-03-29T07:05:00.000Z'],
    ['12:31', '2026-03-28T11:31:00.000Z'],
    ['yesterday 08:00', '2026-03-28T07:00:00.000Z'],
    ['2026-03-01', '2026-02-28T23:00:00.000Z'],
    ['2026-03-01 12:03:10', '2026-03-01T11:03:10.999Z'],
    ['2026-03-01T12:03Z', '2026-03-01T12:03:00.000Z'],
    ['2026-03-01 12:03 -05:00', '2026-03-01T17:03:00.000Z'],
    ['10min ago', '2026-03-29T10:20:00.000Z'],
    ['10m', '2026-03-29T10:20:00.000Z'],
    ['9:03 UTC', '2026-03-29T09:03:00.000Z'],
    ['1 day 2 hours ago', '2026-03-28T08:30:00.000Z'],
    ['now', '2026-03-29T10:30:00.000Z'],
  ])('reads %s', (text, time) => {
    expect(parseMoment(text, nowMs)).toEqual({ atMs: Date.parse(time) });
  });

  it('reads the ids of snapshots', () => {
    const ids = ['20260301T120310-0a1b2c3d', '20260301T120310-ffffffff'];
    expect(parseMoment(ids.join(), nowMs)).toEqual({ ids });
  });

  it('selects a snapshot by its listed time', () => {
    const atMs = nowMs - 4_321;
    expect(timeText(atMs)).toBe('2026-03-29 12:29:55');
    expect(parseMoment(timeText(atMs), nowMs)).toEqual({ atMs: nowMs - 4_001 });
  });

  it.each(['', '25:00', '12:60', '2026-02-30', '10', 'soon ago', 'Z'])('refuses "%s"', (text) => {
    expect(() => parseMoment(text, nowMs)).toThrow('Expected 12:03');
  });

  it.each(['2026-03-30', 'today 13:00'])('refuses %s, which is in the future', (text) => {
    expect(() => parseMoment(text, nowMs)).toThrow('It is 2026-03-29 12:30:00 here.');
  });
});
