import { describe, expect, it } from 'vitest';
import type { KeeperList, PoolState } from '../../../src/apps/storage/model/keeper-api.ts';
import { isBlank, isSettled, listAfter } from '../../../src/apps/storage/pool/idle-plan.ts';

const gibibyte = 2 ** 30;
const spare = 50 * gibibyte;
const pool: PoolState = {
  kind: 'file',
  obstacle: null,
  bytes: 2 * gibibyte,
  freeBytes: 1.98 * gibibyte,
  growthBytes: spare,
};

describe('a keeper without volumes', () => {
  it('has nothing to do with a new pool, or without a pool', () => {
    expect(isBlank({ pool: { ...pool, health: { scrubbedAtMs: 1 } }, volumes: {} })).toBe(true);
    expect(isSettled(pool, spare)).toBe(true);
    expect(isSettled({ ...pool, kind: 'none', freeBytes: 0 }, 0)).toBe(true);
  });

  it.each<[string, Partial<KeeperList>]>([
    ['a limit for a later volume', { volumes: { 'shop/data': { live: null, limitBytes: 1, snapshots: [] } } }],
    ['a problem of the pool', { pool: { ...pool, problem: 'not mounted' } }],
    ['a shortage', { shortage: [] }],
    ['deletions for the timeline', { earlyDeletions: [{ atMs: 1, volume: 'a/b', cause: 'a', snapshots: [] }] }],
    ['new errors', { pool: { ...pool, health: { unsearched: { read: 1 } } } }],
    ['unexplained errors', { pool: { ...pool, health: { unexplained: { write: 1 } } } }],
    ['a failed scrub', { pool: { ...pool, health: { failure: 'aborted' } } }],
  ])('stays for %s', (_, more) => {
    expect(isBlank({ pool, volumes: {}, ...more })).toBe(false);
  });

  it('stays until the pool has its size', () => {
    const small = { ...pool, bytes: gibibyte, freeBytes: 0.98 * gibibyte };
    expect(isSettled(pool, -gibibyte)).toBe(false);
    expect(isSettled({ ...small, growthBytes: 0 }, -gibibyte)).toBe(true);
    expect(isSettled(small, spare)).toBe(false);
    expect(isSettled({ ...pool, bytes: 9 * gibibyte, freeBytes: 8.9 * gibibyte }, spare)).toBe(false);
    expect(isSettled({ ...pool, kind: 'device', freeBytes: 0 }, 0)).toBe(false);
  });

  it('stays if the pool is a file system with other data', () => {
    expect(isSettled({ ...pool, kind: 'device' }, spare)).toBe(true);
    expect(isSettled({ ...pool, kind: 'btrfs' }, spare)).toBe(false);
  });

  it('is listed with the present space, until the pool or its obstacle changes', () => {
    const [noted, now] = [
      { ...pool, health: { scrubbedAtMs: 1 } },
      { ...pool, growthBytes: 1 },
    ];
    expect(listAfter(noted, now)).toEqual({ pool: { ...noted, growthBytes: 1 }, volumes: {} });
    expect(listAfter(noted, { ...now, kind: 'device' })).toBeNull();
    expect(listAfter(noted, { ...now, obstacle: 'btrfs-progs is not installed' })).toBeNull();
  });
});
