import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { newRecord } from '../../../src/agent/records/merge.ts';
import { browserName } from '../../../src/features/access/sessions/browser-name.ts';
import { endingOf, maxEnded, maxOpen, merged, readLedger } from '../../../src/features/access/sessions/ledger.ts';
import type { Entry } from '../../../src/features/access/sessions/records.ts';
import { isEnded } from '../../../src/http/access/session.ts';

const nowMs = Date.UTC(2030, 0);
const entryOf = (offset: number, more: Partial<Entry> = {}): Entry => ({
  ...{ sinceMs: nowMs + offset, usedMs: nowMs + offset, isPublished: false, tag: '0123456789ab' },
  ...{ address: Array(8).fill('ffff').join(':'), browser: 'unknown program on ChromeOS', ...more },
});

it('hosts reach the same ledger in any order, and keep each ending', async () => {
  const entry = fc
    .tuple(fc.nat(5), fc.record({ usedMs: fc.constantFrom(nowMs, nowMs + 9), address: fc.constantFrom('a', 'b') }))
    .map(([offset, more]) => entryOf(offset, more));
  const change = fc.oneof(
    entry.map((each) => ({ open: [each] })),
    entry.map(endingOf),
    entry.map(({ sinceMs }) => ({ endedUpTo: sinceMs })),
  );
  await fc.assert(
    fc.property(fc.array(change), (changes) => {
      const all = merged(changes, nowMs);
      expect(changes.reduceRight((sum, each) => merged([sum, each], nowMs), merged([], nowMs))).toEqual(all);
      for (const each of changes)
        for (const since of Object.keys(merged([each], nowMs).ended)) expect(isEnded(all, Number(since))).toBe(true);
      expect(all.open.filter(({ sinceMs }) => isEnded(all, sinceMs))).toEqual([]);
    }),
  );
});

it('a full ledger fits into a record, forgets no ending, and prefers the sessions that last', () => {
  const ended = Array.from({ length: 2 * maxEnded }, (_, at) => entryOf(at));
  const open = Array.from({ length: 2 * maxOpen }, (_, at) => entryOf(1000 + at, { isPublished: at === 0 }));
  const ledger = merged([{ open }, ...ended.map(endingOf)], nowMs);
  expect(readLedger(newRecord([], new Map(), 'sessions/ann', ledger, nowMs).value)).toEqual(ledger);
  expect(ended.filter(({ sinceMs }) => !isEnded(ledger, sinceMs))).toEqual([]);
  expect(ledger.open[0]).toEqual(open[0]);
  expect(merged([ledger], nowMs + 31 * 86_400_000)).toMatchObject({ open: [], ended: {} });
});

it.each([
  [
    'Mozilla/5.0 (iPhone; CPU iPhone OS 17_4 like Mac OS X) Version/17.4 Mobile/15E148 Safari/604.1',
    'Safari on iPhone',
  ],
  ['Mozilla/5.0 (Linux; Android 10; K) Chrome/124.0.0.0 Mobile Safari/537.36', 'Chrome on Android'],
  ['Mozilla/5.0 (Windows NT 10.0; Win64; x64) Chrome/124.0.0.0 Safari/537.36 Edg/124.0.0.0', 'Edge on Windows'],
  ['\x1b[2J<b>', 'unknown program'],
])('the user agent %j is %s', (text, name) => expect(browserName(text)).toBe(name));
