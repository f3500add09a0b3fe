import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Backup, type Catalog, encodedTag, readCatalog, viewOf } from '../../../src/features/backups/catalog.ts';
import { chooseBackups, replayWarnings } from '../../../src/features/backups/choose.ts';
import { backupsCommand } from '../../../src/features/backups/command/command.ts';
import { historyOf, type LogPart, logTag } from '../../../src/features/backups/log/parts.ts';
import { logEnds, pathOf } from '../../../src/features/backups/log/path.ts';
import { backupReaching } from '../../../src/features/backups/log/replay.ts';
import { expiredParts, repeatedParts, withoutLogBases } from '../../../src/features/backups/log/retention.ts';
import {
  baseDueMs,
  groupStep,
  inheritedGap,
  nextSaveMs,
  unseenRecord,
} from '../../../src/features/backups/log/state.ts';
import { endOf, extentOf, within } from '../../../src/features/backups/log/transfer.ts';
import { gapAfter, gapsBefore, logTestOf } from '../../../src/features/backups/log/trial.ts';
import { type BackupsView, type LogView, usualPolicy } from '../../../src/features/backups/model/api.ts';
import { backupFindings } from '../../../src/features/backups/problems.ts';
import type { LogRecord } from '../../../src/features/backups/records.ts';
import { replayOf } from '../../../src/features/backups/recovery-point.ts';
import { expiredBackups } from '../../../src/features/backups/retention.ts';
import { encodePiece } from '../../../src/features/databases/model/wal/pieces.ts';

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];
const log = { system: '7', timeline: 1, segmentBytes: 2 ** 24 };
const common = { cluster: 'ours', subject: 'shop/db' };
const volume = { id: 'v', generation: 1 };
const history = historyOf({ ...common, volume, log });
const onlyLast = { ...usualPolicy, keepLast: 1, keepDaily: 0, keepWeekly: 0, keepMonthly: 0 };
let count = 0;
const newId = (): string => (++count).toString(16).padStart(8, '0');

function backup(atMs: number, end: number, generation = 1): Backup {
  const meta = { id: 's', atMs, reason: 'backup', origin: '', content: {}, firstId: 0 } as const;
  return {
    ...{ ...common, id: newId(), atMs, host: 'web1' },
    parts: [{ file: 'db.tar', snapshot: newId(), bytes: 1, sha256: '' }],
    meta: { ...meta, volume: { ...volume, generation }, log: { ...log, start: 0, end } },
  };
}

function part(atMs: number, from: number, end: number, more: Partial<LogPart> = {}): LogPart {
  return { ...common, id: newId(), volume, log, from, end, atMs, readMs: atMs, group: newId(), ...more };
}

function catalogOf(backups: readonly Backup[], logs: readonly LogPart[]): Catalog {
  return { backups: backups.toSorted((a, b) => b.atMs - a.atMs), logs, data: [], unreadable: 0 };
}

describe('the way from a backup to a time', () => {
  const base = backup(hour, 150);
  const parts = [1, 2, 3].map((n) => part(hour + n * minute, n * 100, n * 100 + 100));
  const [first, second, third] = parts as [LogPart, LogPart, LogPart];
  const path = (logs: readonly LogPart[], untilMs?: number, others: readonly Backup[] = [], damaged?: LogPart) =>
    pathOf(catalogOf([base, ...others], logs), base, { untilMs, nowMs: day, damaged: new Set([damaged?.id ?? '']) });

  it('leads to the end, or to the first part that has the time', () => {
    expect(path([part(0, 0, 100), ...parts])).toEqual({ parts, reachedMs: third.atMs, isShort: false });
    expect(path(parts, first.atMs + 1)).toEqual({ parts: [first, second], reachedMs: first.atMs + 1, isShort: false });
  });

  it('takes a time after the last write of an idle database', () => {
    expect(path(parts, 9 * hour, [backup(12 * hour, 400)])).toEqual({ parts, reachedMs: third.atMs, isShort: false });
    expect(path([], 9 * hour)).toEqual({ parts: [], reachedMs: hour, isShort: false });
  });

  it('is short at a missing or damaged part, unless the time is before it', () => {
    const short = { parts: [first], reachedMs: first.atMs, isShort: true };
    expect(path([first, third])).toEqual(short);
    expect(path(parts, third.atMs, [], second)).toEqual(short);
    expect(path([first, second], undefined, [], second)).toEqual(short);
    expect(path([first, third], first.atMs).isShort).toBe(false);
    expect(path([first, third], first.atMs + 1).isShort).toBe(true);
  });

  it('is short if a later backup has writes that the log lacks', () => {
    for (const later of [backup(3 * hour, 900), backup(3 * hour, 400, 2)])
      expect(path(parts, 2 * hour, [later]).isShort).toBe(true);
    expect(path(parts, undefined, [backup(3 * hour, 900, 0)]).isShort).toBe(false);
  });

  it('is not short for a time whose log has expired', () => {
    const catalog = catalogOf([base, backup(day, 900)], []);
    expect(pathOf(catalog, base, { untilMs: 2 * hour, nowMs: 30 * day })).toMatchObject({ isShort: false });
  });

  it('goes round a part that was cut off and saved again', () => {
    const again = part(second.atMs + 1, 200, 350);
    expect(path([first, second, again], second.atMs, [], second).parts).toEqual([first, again]);
  });

  it('never mixes generations, clusters, or the logs before and after a reset', () => {
    const foreign = [{ volume: { ...volume, generation: 2 } }, { cluster: 'other' }, { log: { ...log, system: '8' } }];
    expect(path([first, ...foreign.map((more) => part(day, 200, 300, more))]).parts).toEqual([first]);
    const fork = [part(5 * hour, 200, 280), part(6 * hour, 280, 330)];
    expect(path([...parts, ...fork]).parts).toEqual([first, ...fork]);
    expect(path([...parts, ...fork], third.atMs).parts).toEqual(parts);
  });

  describe('after a reset to an earlier disk', () => {
    const fork = [part(2 * hour, 200, 280), part(3 * hour, 280, 450)];
    const all = [...parts, ...fork];

    it('does not take the new branch for a time before it', () => {
      expect(path(all, 2 * hour - minute)).toEqual({ parts, reachedMs: third.atMs, isShort: true });
      expect(path(all, third.atMs - 1, [], second)).toEqual({ parts: [first], reachedMs: first.atMs, isShort: true });
    });

    it('names the branch that it leaves out', () => {
      expect(path(all)).toMatchObject({ parts: [first, ...fork], leftMs: third.atMs });
      expect(path(all, 2 * hour + 1)).toMatchObject({ reachedMs: 2 * hour + 1, isShort: false, leftMs: third.atMs });
    });

    it('does not take the backlog of the new branch for the old one', () => {
      const backlog = [part(first.atMs, 200, 900, { readMs: 2 * hour }), part(2 * hour + 1, 900, 950)];
      const untilMs = first.atMs + 1;
      expect(path([...parts, ...backlog], untilMs)).toEqual({
        parts: [first, second],
        reachedMs: untilMs,
        isShort: false,
      });
      expect(path([first, ...backlog], untilMs).parts).toEqual([first, ...backlog]);
    });
  });

  it('takes neither a merge nor a second attempt for a branch', () => {
    const [small, whole] = [parts.map((each) => ({ ...each, group: 'g' })), part(2 * hour, 100, 500, { group: 'g' })];
    for (const logs of [small, small.toSpliced(1, 1)])
      expect(path([...logs, whole], 2 * hour - 1)).toEqual({ parts: [whole], reachedMs: 2 * hour - 1, isShort: false });
    const again = { ...second, id: newId(), group: 'h', readMs: second.readMs + 1 };
    expect(path([first, again, second, third])).toEqual({
      parts: [first, again, third],
      reachedMs: third.atMs,
      isShort: false,
    });
  });

  it('has the same end in the list of all backups', async () => {
    const ranges = fc.array(fc.tuple(fc.nat(12), fc.integer({ min: 1, max: 4 })), { maxLength: 20 });
    await fc.assert(
      fc.property(ranges, fc.array(fc.tuple(fc.nat(12), fc.nat(16)), { maxLength: 4 }), (spans, places) => {
        const logs = spans.map(([from, length]) => part(from + length, from, from + length));
        const catalog = catalogOf(
          places.map(([atMs, end]) => backup(Math.min(atMs, end), end)),
          logs,
        );
        const each = catalog.backups.map((one) => pathOf(catalog, one, { nowMs: 0 }).reachedMs);
        expect([...logEnds(catalog).values()]).toEqual(each);
      }),
    );
  });

  it('begins at an earlier backup if the chosen one is from later in the second', () => {
    const later = backup(second.atMs + 600, 350);
    expect(backupReaching(catalogOf([base, later], parts), later, second.atMs + 1)).toBe(base);
    expect(backupReaching(catalogOf([base, later], [first]), later, second.atMs)).toBeUndefined();
  });

  it('is tested for gaps between the backups of the last week', () => {
    const [middle, newest] = [backup(second.atMs + 1, 300), backup(2 * hour, 400)];
    const record = { series: '', generation: 1, history, savedEnd: 400 };
    const gaps = (logs: readonly LogPart[], more: Partial<LogRecord> = {}, nowMs = day) =>
      gapsBefore(catalogOf([base, middle, newest], logs), newest, { ...record, ...more }, nowMs);
    const gap = { fromMs: first.atMs, toMs: middle.atMs };
    expect(gaps(parts)).toEqual([]);
    expect(gaps([first, third])).toEqual([gap]);
    expect(gaps([first])).toEqual([{ ...gap, toMs: newest.atMs }]);
    expect(gaps([first, second], { savedEnd: 300 })).toEqual([]);
    expect(gaps([first, third], { gap })).toEqual([]);
    expect(gaps([first, third], {}, 8 * day)).toEqual([]);
  });

  it('is tested from the newest backup that has a log after it, and must reach what the holder has saved', () => {
    const newest = backup(2 * hour, 400);
    expect(logTestOf(catalogOf([base, newest], parts), newest, day)?.backup).toBe(base);
    const record = { series: '', generation: 1, history, savedMs: 3 * hour, savedEnd: 400 };
    expect(gapAfter(catalogOf([base, newest], parts), newest, record, day)).toBeNull();
    expect(gapAfter(catalogOf([base], parts), base, record, day)).toBeNull();
    expect(gapAfter(catalogOf([base], [first, second]), base, record, day)).toContain('has a gap after');
  });
});

describe('the retention of a log', () => {
  /** A part each hour, and a backup each six hours. */
  const series = (hours: number, bytes: number): Catalog =>
    catalogOf(
      Array.from({ length: hours / 6 + 1 }, (_, n) => backup(6 * n * hour + 1, 6 * n * bytes)),
      Array.from({ length: hours }, (_, n) => part((n + 1) * hour, n * bytes, (n + 1) * bytes)),
    );
  const pruned = (catalog: Catalog, nowMs: number): Catalog => {
    const expired = withoutLogBases(catalog, expiredBackups(catalog.backups, 'ours', onlyLast), nowMs);
    const parts = expiredParts(catalog, expired, nowMs);
    return catalogOf(
      catalog.backups.filter((each) => !expired.includes(each)),
      catalog.logs.filter((each) => !parts.includes(each)),
    );
  };

  it('reaches each time of the last week after daily pruning, and keeps little more', async () => {
    const all = series(20 * 24, 1000);
    let kept = catalogOf([], []);
    for (let nowMs = day + 1; nowMs <= 20 * day + 1; nowMs += day) {
      const isNew = ({ atMs }: { readonly atMs: number }) => atMs <= nowMs && atMs > nowMs - day;
      const backups = [...kept.backups, ...all.backups.filter(isNew)];
      kept = pruned(catalogOf(backups, [...kept.logs, ...all.logs.filter(isNew)]), nowMs);
    }
    expect(kept.backups.length).toBeLessThanOrEqual(10);
    expect(kept.logs.length).toBeLessThanOrEqual(8 * 24);
    await fc.assert(
      fc.property(fc.integer({ min: 13 * day + 1, max: 20 * day }), (untilMs) => {
        const base = kept.backups.find(({ atMs }) => atMs <= untilMs) as Backup;
        expect(pathOf(kept, base, { untilMs, nowMs: 20 * day })).toMatchObject({ reachedMs: untilMs, isShort: false });
      }),
    );
  });

  it('keeps more backups of a database that writes much, and the one after a gap', () => {
    expect(pruned(series(48, 2 ** 30), 2 * day).backups).toHaveLength(9);
    const all = series(48, 1000);
    const kept = pruned({ ...all, logs: all.logs.filter(({ end }) => end !== 6000) }, 2 * day);
    expect(kept.backups.map(({ atMs }) => (atMs - 1) / hour)).toEqual([48, 42, 18, 6, 0]);
  });

  it('keeps the last writes of a lost database for as long as its last backup', () => {
    const [last, tail] = [backup(hour, 100), part(2 * hour, 100, 200)];
    const catalog = catalogOf([backup(0, 0), last], [part(minute, 0, 100), tail]);
    expect(pruned(catalog, 400 * day)).toEqual(catalogOf([last], [tail]));
    expect(withoutLogBases(catalog, catalog.backups, day)).toEqual(catalog.backups);
    expect(expiredParts(catalog, catalog.backups, day)).toEqual(catalog.logs);
    expect(expiredParts({ ...catalog, unreadable: 1 }, catalog.backups, day)).toEqual([]);
  });

  it('deletes merged parts only after a later part has confirmed the merge', () => {
    const small = [part(1, 0, 10, { group: 'g' }), part(2, 10, 20, { group: 'g' })];
    const logs = [...small, part(3, 0, 30, { group: 'g' })];
    expect(repeatedParts(logs)).toEqual([]);
    expect(repeatedParts([...logs, part(4, 30, 40, { group: 'h', merged: 'g' })])).toEqual(small);
  });
});

describe('the saving of a log', () => {
  it('happens at full minutes, and sooner after a failure', () => {
    expect([nextSaveMs(61_000, false), nextSaveMs(61_000, true)]).toEqual([120_000, 71_000]);
  });

  it('merges an hour of small parts, and never large ones', () => {
    const step = (parts: number, mebibytes: number) =>
      groupStep({ id: '', from: 0, count: parts }, mebibytes * 2 ** 20);
    expect([step(58, 1), step(59, 1), step(9, 70), step(2, 70), step(59, 200)].join()).toBe(
      'add,merge,merge,add,begin',
    );
  });

  it('asks for a full backup at once, and less often if that does not help', () => {
    const record: LogRecord = { series: '', generation: 1, history, wanted: { afterMs: hour, sinceMs: day } };
    const due = (atMs: number, its = history) => baseDueMs(record, { atMs, bytes: 0, log: { history: its, end: 1 } });
    expect([due(hour), due(2 * hour), due(2 * hour, 'former')]).toEqual([day, Number.POSITIVE_INFINITY, day]);
    expect([due(day + 1, ''), due(day + hour, '')]).toEqual([day + 1 + minute, day + 2 * hour]);
  });

  it('is late if the host cannot see the log for five minutes', () => {
    const record: LogRecord = { series: '', generation: 1, history, savedMs: 0 };
    expect(unseenRecord(record, 'away', hour, hour + minute)).toEqual({ ...record, failure: 'away' });
    expect(unseenRecord(record, 'away', hour, day).lateSinceMs).toBe(hour);
    expect(unseenRecord({ ...record, lateSinceMs: 1 }, 'away', hour, day).lateSinceMs).toBe(1);
  });

  it('has a gap if the volume has moved while the repository was away', () => {
    const record: LogRecord = { series: '', generation: 1, history, savedMs: hour };
    const failed = { ...record, failure: 'away' };
    expect([inheritedGap(record, 'next'), inheritedGap(failed, history)]).toEqual([undefined, undefined]);
    expect(inheritedGap(failed, 'next')).toEqual({ fromMs: hour });
  });

  it('cuts a backlog at the end of a record, and repeats an attempt with the same end', async () => {
    const segmentBytes = 2 ** 14;
    /** `rest` bytes of a record are left from the segment before. */
    const segment = (number: number, rest: number) => {
      const bytes = Buffer.alloc(segmentBytes);
      bytes.writeUInt16LE(rest > 0 ? 1 : 0, 2);
      bytes.writeUInt32LE(number * segmentBytes, 8);
      bytes.writeUInt32LE(rest, 16);
      return encodePiece({ position: number * segmentBytes, bytes });
    };
    const extent = (firstCut: number, maxEnd?: number) => {
      const stream = Readable.from([0, 20_000, 99, 0].map((rest, index) => segment(index + 1, rest)));
      return extentOf(stream, segmentBytes, { segmentBytes, cutFrom: firstCut * segmentBytes, maxEnd });
    };
    expect(await extent(2)).toEqual({ end: 3 * segmentBytes + 40 + 104, isCut: true });
    expect(await extent(4)).toEqual({ end: 4 * segmentBytes, isCut: true });
    expect(await extent(5)).toEqual({ end: 5 * segmentBytes, isCut: false });
    expect(await extent(2, 70_000)).toEqual({ end: 70_000, isCut: true });
  });

  it('is a problem for a day after the test restore has found a gap', () => {
    const verify = { failure: null, last: { atMs: day, gaps: { 'shop/db': [{ fromMs: 0, toMs: hour }] } } };
    const backups = { tasks: { 'shop/db': { failure: null, last: null }, verify } } as unknown as BackupsView;
    expect(backupFindings({ backups, nowMs: day + hour })).toMatchObject([{ kind: 'backup-log-gap', app: 'shop' }]);
    expect(backupFindings({ backups, nowMs: 2 * day })).toEqual([]);
  });

  it('is a problem while it is late, and for a day after a gap', () => {
    const kinds = (view: Partial<LogView>) => {
      const task = { failure: null, last: null, log: { savedMs: 0, ...view } };
      const backups = { tasks: { 'shop/db': task } } as unknown as BackupsView;
      return backupFindings({ backups, nowMs: 9 * day }).map(({ kind }) => kind);
    };
    expect(kinds({ obstacle: 'it is locked', gap: { fromMs: 0, toMs: day } })).toEqual([]);
    expect(kinds({ lateSinceMs: 0, gap: { fromMs: 0 } })).toEqual(['backup-log-late', 'backup-log-gap']);
  });
});

describe('the format of a log', () => {
  it('is no backup, and a part of an unknown format is left alone', () => {
    const { id, ...head } = part(1, 0, 10);
    const listed = [{ format: 1 }, { format: 2 }, { format: 1, end: -1 }, { format: 1, volume: null }].map((more) => ({
      ...{ id, time: '' },
      tags: [logTag, encodedTag('log', { ...head, ...more })],
    }));
    expect(readCatalog(JSON.stringify(listed))).toEqual({
      ...catalogOf([], [{ id, ...head }]),
      newer: expect.stringContaining('format 2'),
    });
  });

  it('gives exactly the wanted range, and notices each cut', async () => {
    const piece = (position: number, text: string) => encodePiece({ position, bytes: Buffer.from(text) });
    const whole = Buffer.concat([piece(10, 'abcd'), piece(14, 'efgh')]);
    const read = (bytes: Buffer) => buffer(within(Readable.from([bytes]), 12, 18));
    expect(await endOf(Readable.from([whole]), 10)).toBe(18);
    expect(await read(Buffer.concat([whole, piece(18, 'i')]))).toEqual(
      Buffer.concat([piece(12, 'cd'), piece(14, 'efgh')]),
    );
    for (let length = 0; length < whole.length; length++)
      await expect(read(whole.subarray(0, length))).rejects.toThrow();
  });
});

describe('a restore with the log', () => {
  const db = backup(hour, 0);
  const state = (atMs: number, more: Partial<Backup> = {}) => ({ ...backup(atMs, 0), subject: 'state', ...more });

  it('replays for the newest state and for a time, but not for an earlier state', () => {
    const [newest, earlier] = [state(2 * hour), state(hour)];
    const backups = [newest, earlier, db];
    expect(replayOf({ backups, state: newest }, db)).toEqual({ untilMs: undefined });
    expect(replayOf({ backups, state: earlier, untilMs: 5 }, db)).toEqual({ untilMs: 5 });
    expect(replayOf({ backups, state: earlier }, db)).toBeNull();
    const recovered = state(day, { cluster: 'new', origin: { cluster: 'ours', backup: newest.id, atMs: 3 * hour } });
    expect(replayOf({ backups: [recovered, ...backups], state: recovered }, db)).toEqual({ untilMs: 3 * hour });
  });

  it.each(['restore', 'recover'])('%s takes the backups of a whole second, and the log up to its beginning', (name) => {
    const command = backupsCommand().commands.find((each) => each.name() === name);
    command?.parseOptions(['--at', '2020-03-01 12:03:05+00']);
    const instantMs = Date.parse('2020-03-01T12:03:05Z');
    expect(command?.opts()).toMatchObject({ at: instantMs + 999, instantMs });
    const only = state(hour);
    expect(replayOf({ backups: [only], state: only, untilMs: 999, instantMs: 0 }, db)).toEqual({ untilMs: 0 });
  });

  it('warns about the volumes that stay behind, and refuses a time before a named backup', () => {
    const chosen = new Map(['shop/db', 'shop/files'].map((name) => [name, viewOf(db)]));
    expect(replayWarnings(chosen, ['shop/db'])).toEqual([
      expect.stringMatching(`shop/files returns to 1970-01-01 01:00.*stellwerk backups restore shop --backup ${db.id}`),
    ]);
    expect(replayWarnings(chosen, [])).toEqual([]);
    const wishes = { cluster: 'ours', backup: db.id, at: 0 };
    expect(() => chooseBackups([viewOf(db)], ['shop/db'], wishes)).toThrow('--at cannot be earlier');
  });
});
