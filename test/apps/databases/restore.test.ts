import { describe, expect, it, vi } from 'vitest';
import { shortenedLogEvents } from '../../../src/agent/events/of-pool.ts';
import type { Keeper, Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import type { TimeRange } from '../../../src/apps/storage/model/log-api.ts';
import { logHints } from '../../../src/apps/storage/model/log-notes.ts';
import { hostsReaching, type LogGrounds, logView, wholeSeconds } from '../../../src/apps/storage/model/log-view.ts';
import type { VolumeView } from '../../../src/apps/storage/model/view.ts';
import { type VolumeRoutesOptions, volumeRoutes } from '../../../src/apps/storage/routes.ts';
import { slowWork } from '../../../src/apps/storage/slow-work.ts';
import { parseInstant } from '../../../src/features/databases/command/time.ts';
import { destinationOf, rangeLines, timeRefusal } from '../../../src/features/databases/restore.ts';
import { readTokens } from '../../../src/http/access/token.ts';
import type { HttpRequest } from '../../../src/http/route.ts';

const closed = (fromMs: number, toMs: number): TimeRange => ({ fromMs, toMs });
const open = (fromMs: number, toMs: number): TimeRange => ({ fromMs, toMs, isOpen: true });

function place(host: string, ranges: readonly TimeRange[], snapshots: Readonly<Record<number, string>> = { 0: 'own' }) {
  const all = Object.entries(snapshots).map(([atMs, id]) => ({ atMs: +atMs, volume: { id } }) as Snapshot);
  return { host, live: null, limitBytes: null, snapshots: all, log: { bytes: 1, ranges } };
}

function logOf(places: Parameters<typeof logView>[0], more: Partial<LogGrounds> = {}) {
  return logView(places, { database: 'db', isMarked: true, holder: 'h2', id: 'own', filledAtMs: 0, ...more });
}

describe('the times of a log', () => {
  const moved = logOf([place('h1', [closed(10, 20), closed(30, 50)]), place('h2', [open(40, 60)])]);

  it('are merged across hosts, and keep their gaps', () => {
    expect(moved?.ranges).toEqual([closed(10, 20), open(30, 60)]);
  });

  it.each([
    [9, []],
    [10, ['h1']],
    [25, []],
    [45, ['h2', 'h1']],
    [1000, ['h2']],
  ])('select the hosts for %i, the holder first', (atMs, hosts) => {
    expect(hostsReaching(moved, atMs, 'h2')).toEqual(hosts);
  });

  it('end with the folder of a former holder', () => {
    expect(logOf([place('h1', [open(10, 20)])])?.ranges).toEqual([closed(10, 20)]);
  });

  it('leave out an earlier volume of that name, and an unfinished upgrade', () => {
    const places = [
      place('h1', [closed(10, 20)], { 10: 'old' }),
      place('h2', [closed(10, 20), open(30, 60)], { 10: 'old', 30: 'own' }),
    ];
    expect(logOf(places)?.ranges).toEqual([open(30, 60)]);
    expect(logOf(places, { filledAtMs: 35 })?.ranges).toEqual([open(35, 60)]);
    expect(logOf(places.slice(0, 1), { isMarked: false })).toBeUndefined();
  });
});

describe('the time of a restore', () => {
  const log = logOf([place('h2', [closed(10_200, 20_900), closed(25_100, 25_900), open(30_000, 40_000)])]);
  const snapshots = [{ id: 'early', atMs: 5000, isHistory: true, removedAtMs: null }];
  const volume = { app: 'shop', name: 'db-17', host: 'h2', state: 'ready', log, snapshots } as unknown as VolumeView;
  const refusal = (atMs: number, more: Partial<VolumeView> = {}) =>
    timeRefusal({ ...volume, ...more }, { title: 'shop/db', atMs, nowMs: 50_000, silent: { h3: 'lost' } }, String);

  it('is shown only in seconds that are accepted', () => {
    expect(rangeLines('shop/db', volume, String).slice(1)).toEqual(['  11000 to 20000', '  30000 to now']);
    expect([11_000, 20_000, 50_000].map((atMs) => refusal(atMs))).toEqual([null, null, null]);
  });

  it('has no gap in which no second lies', () => {
    expect(wholeSeconds([closed(1000, 2200), closed(2900, 4000), open(5100, 7000)])).toEqual([
      closed(1000, 4000),
      open(6000, 7000),
    ]);
  });

  it('is refused with the ranges, and with what helps instead', () => {
    expect(refusal(50_001)).toMatch(/in the future.*30000 to now/s);
    expect(refusal(6000)).toMatch(/11000 to 20000.*h3 is not listed.*volumes restore shop\/db-17 --at early/s);
    expect(refusal(1000)).toContain('backups restore shop/db-17');
    const filled = { at: 10_000, from: 'db-16', process: 'db' };
    expect(refusal(6000, { filled })).toMatch(/was in shop\/db-16.*db upgrade shop\/db --undo/s);
  });

  it('moves only a lost volume', () => {
    expect([destinationOf(volume, 'h1'), destinationOf({ ...volume, state: 'lost' }, 'h1')]).toEqual(['h2', 'h1']);
  });

  it.each([
    ['2026-03-01 12:03:05 UTC', '12:03:05.000'],
    ['2026-03-01 12:03:05.123456+00', '12:03:05.123'],
    ['2026-03-01 14:03:05+02', '12:03:05.000'],
    ['2026-03-01T17:33:05+05:30', '12:03:05.000'],
    ['12:03Z', '12:03:00.000'],
    ['10min ago', '12:50:00.000'],
  ])('is read from %s', (text, time) => {
    expect(parseInstant(text, Date.parse('2026-03-01T13:00Z'))).toBe(Date.parse(`2026-03-01T${time}Z`));
  });

  it.each(['12', '', '20260301T120305-abc'])('is not guessed from "%s"', (text) => {
    expect(() => parseInstant(text, 0)).toThrow('Expected');
  });
});

describe('the requests for a restore', () => {
  const self = { id: 'h1', hostname: 'h1', addr: '', name: 'h1' };
  const from = { app: 'shop', volume: 'db-17', host: 'h1', snapshot: 's1' };
  const keeper = { rewind: async () => ({ snapshot: 's1' }) } as unknown as Keeper;
  const options = { peers: { self, members: () => [] }, state: () => null, keeper } as unknown as VolumeRoutesOptions;

  it.each([
    ['act:shop', 'shop', 'rewind', { atMs: 1 }, 200],
    ['act:shop', 'shop', 'rewind', { atMs: '1' }, 400],
    ['act:shop_staging', 'shop', 'rewind', { atMs: 1 }, 403],
    ['act:shop_staging', 'shop_staging', 'copy', { from }, 403],
    ['admin', 'shop_staging', 'copy', { from }, 200],
    ['admin', 'shop_staging', 'copy', { from: { ...from, volume: '../wiki/data' } }, 400],
  ])('with %s on %s answer %s %j with %i', async (rights, app, operation, more, status) => {
    const [grant] = readTokens(`anna ${rights} ${'0123456789abcdef'.repeat(2)}\n`, 'tokens');
    const route = volumeRoutes(options, async () => 's2').find(({ path }) => path.endsWith(':operation'));
    const request = { grant, params: { app, volume: 'db-17', operation }, body: { host: 'h1', label: 'a', ...more } };
    expect(await route?.handle(request as unknown as HttpRequest)).toMatchObject({ status });
  });

  it('share slow work, keep its result, and try again after a failure', async () => {
    const slowly = slowWork(0);
    let end = (_: { readonly snapshot: string }): void => {};
    const work = vi.fn(() => new Promise<{ readonly snapshot: string }>((resolve) => (end = resolve)));
    expect([await slowly('a', work), await slowly('a', work)]).toEqual([{ isRunning: true }, { isRunning: true }]);
    end({ snapshot: 's1' });
    expect([await slowly('a', work), await slowly('a', work)]).toEqual([{ snapshot: 's1' }, { snapshot: 's1' }]);
    expect(work).toHaveBeenCalledOnce();
    await expect(slowly('b', () => Promise.reject(new Error('full')))).rejects.toThrow('full');
    expect(await slowly('b', async () => ({ snapshot: 's2' }))).toEqual({ snapshot: 's2' });
  });
});

describe('the operator is told', () => {
  const dayMs = 86_400_000;

  it.each([
    ['disk', [expect.stringContaining('stellwerk hosts disk h1')]],
    ['failed', [expect.stringContaining('journalctl')]],
    ['pool', []],
  ] as const)('what helps a log that stays in the pool because of: %s', (obstacle, hints) => {
    const note = { live: { place: 'inside', obstacle, isReplayable: true } } as const;
    expect(logHints('db-17', 'h1', [['h1', note]], 2 * dayMs)).toEqual(hints);
  });

  it('of a shortened log for a day, and with one event a day', () => {
    const hints = (nowMs: number) => logHints('db-17', 'h1', [['h2', { shortenedAtMs: dayMs }]], nowMs);
    expect([hints(dayMs + 1), hints(2 * dayMs)]).toEqual([[expect.stringContaining('h2 has shortened')], []]);
    const ids = [1, 2, dayMs].map((shortenedAtMs) => {
      const kept = { ...place('h2', []), log: { bytes: 1, ranges: [], shortenedAtMs } };
      return shortenedLogEvents('h2', { 'shop/db-17': kept })[0]?.id;
    });
    expect([ids[0] === ids[1], ids[0] === ids[2]]).toEqual([true, false]);
  });
});
