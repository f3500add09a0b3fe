import { describe, expect, it } from 'vitest';
import { earlyDeletionEvents } from '../../../src/agent/events/of-pool.ts';
import { diskFindings } from '../../../src/agent/problems/disks.ts';
import { spaceFindings } from '../../../src/agent/problems/space.ts';
import type { KeeperList, VolumeUsage } from '../../../src/apps/storage/model/keeper-api.ts';

const mebibyte = 2 ** 20;
const pool = {
  kind: 'file',
  obstacle: null,
  bytes: 3456 * mebibyte,
  freeBytes: 200 * mebibyte,
  growthBytes: 0,
} as const;

function ofKeeper(more: Partial<KeeperList>) {
  return diskFindings({ apps: { host: [], router: [], state: null, kept: { pool, volumes: {}, ...more } } });
}

describe('the problems of a disk', () => {
  it('name the limit of a database as its project does', () => {
    const db = { volumes: ['db-17'], database: { engine: 'postgres', password: 'DB_PASSWORD' } };
    const held = { apps: { shop: { release: 1, specs: { r1: { processes: { db } } } } } } as never;
    const volumes = { 'shop/db-17': { live: { chargedBytes: mebibyte }, limitBytes: mebibyte } } as never;
    const [found] = diskFindings({ apps: { host: [], router: [], state: null, held, kept: { pool, volumes } } });
    expect(found?.advice).toMatch(/^Raise storage\.db\.limit/);
  });

  it.each([
    [[], 100, ['pool-full warning 0', 'disk-full /srv']],
    [[], 10, ['pool-full error 0', 'disk-full /srv']],
    [undefined, 10, ['disk-full /volumes', 'disk-full /srv']],
  ])('with the shortage %j and %d MiB in the pool are %j', (shortage, free, expected) => {
    const kept = { pool: { ...pool, freeBytes: free * mebibyte }, volumes: {}, ...(shortage && { shortage }) };
    const disk = { what: 'disk', free: kept.pool.freeBytes, all: pool.bytes, shrinkPerMs: null } as const;
    const spaces = [
      { ...disk, mount: '/volumes', volumes: ['app@shop/rows'] },
      { ...disk, mount: '/srv' },
    ];
    const facts = { spaces, apps: { host: [], router: [], state: null, kept } };
    expect([
      ...diskFindings(facts).map(({ kind, severity, afterMs }) => `${kind} ${severity} ${afterMs}`),
      ...spaceFindings(facts).map(({ kind, file }) => `${kind} ${file}`),
    ]).toEqual(expected);
  });

  it.each([
    [0, 0, ['no-room-for-release']],
    [100, 300, ['no-room-for-release']],
    [100, 20, []],
  ])('with %d MiB for images and an image of %d MiB are %j', (room, largest, kinds) => {
    const sizes = {
      freeBytes: (256 + room) * mebibyte,
      keepFreeBytes: 256 * mebibyte,
      largestBytes: largest * mebibyte,
    };
    const shares = [{ name: 'apps', directory: '/images', problems: [], images: [], ...sizes }];
    expect(diskFindings({ sync: { shares, problems: [] } }).map(({ kind }) => kind)).toEqual(kinds);
  });

  it.each([
    [26, []],
    [27, ['warning']],
    [29.9, ['error']],
  ])('with %d of 30 MiB in a volume are %j', (size, severities) => {
    const live = { identity: null, obstacle: null, bytes: 0, last: null, changed: true, checkedAtMs: 0 };
    const kept = { live: { ...live, chargedBytes: size * mebibyte }, limitBytes: 30 * mebibyte, snapshots: [] };
    expect(ofKeeper({ volumes: { 'shop/rows': kept } }).map(({ severity }) => severity)).toEqual(severities);
  });

  it.each([
    [['s1'], 'stellwerk volumes remove hog/rows --snapshot s1.'],
    [['s1', 's2'], 'stellwerk volumes remove hog/rows --purge.'],
  ])('name a removed volume with the snapshots %j, and the command that frees it', (ids, command) => {
    const none = { liveBytes: 0, neededBytes: 0, keptBytes: 0, kept: [], historyBytes: 0, recentBytes: 0 };
    const shortage: readonly VolumeUsage[] = [
      { ...none, volume: 'keep/rows', liveBytes: 4096 },
      { ...none, volume: 'hog/rows', keptBytes: 3072 * mebibyte, kept: ids.map((id) => ({ id, isRemoved: true })) },
    ];
    const [found] = ofKeeper({ shortage });
    expect(found?.message).toMatch(/paused\. The space is taken by the removed volume hog\/rows \(3(\.0)? GiB\)$/);
    expect(found?.advice).toContain(command);
  });
});

describe('an early deletion', () => {
  it('is an event of the app that has lost the snapshots, and names the cause', () => {
    const deletion = { atMs: 5, volume: 'keep/rows', cause: 'hog', snapshots: [{ id: 's1', atMs: 1 }] };
    expect(earlyDeletionEvents('web1', [deletion])).toMatchObject([
      { app: 'keep', host: 'web1', changes: ['s1'], text: expect.stringContaining('because hog') },
    ]);
  });
});
