import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openTimeline } from '../../../src/agent/events/files.ts';
import { bytesOf, type EventRecord, recordOf } from '../../../src/agent/events/record.ts';
import { type Replica, startReplica } from '../../../src/agent/events/replica.ts';
import { keptDays, maxDayBytes, Timeline } from '../../../src/agent/events/timeline.ts';
import { PeerError } from '../../../src/http/peers/peer-http.ts';
import type { HttpRequest } from '../../../src/http/route.ts';

const dayMs = 86_400_000;
const startMs = Date.UTC(2026, 2, 1);

function event(name: string, afterMs: number, more: Partial<EventRecord> = {}): EventRecord {
  return recordOf([name], { at: startMs + afterMs, kind: 'scale', level: 'info', text: name, ...more });
}

function timelineOf(...records: readonly unknown[]): Timeline {
  const timeline = new Timeline();
  timeline.merge(records);
  return timeline;
}

const textsIn = (timeline: Timeline, filter = {}) => timeline.find(filter).events.map(({ text }) => text);

describe('a timeline', () => {
  it('is the same in whichever order and however often it gets the records', async () => {
    const records = fc.array(
      fc
        .tuple(fc.nat(60), fc.nat(3), fc.nat(2), fc.constantFrom('anna', null))
        .map(([name, day, version, by]) => event(`${name}`, day * dayMs, { version, by })),
    );
    await fc.assert(
      fc.property(records, (all) => {
        const other = new Timeline();
        for (const record of [...all.toReversed(), ...all]) other.merge([record]);
        expect(other.digests()).toEqual(timelineOf(...all).digests());
        expect(other.find({ limit: 100 }).events.length).toBe(new Set(all.map(({ id }) => id)).size);
      }),
    );
  });

  it('selects by app, host, time and kind, and says that there are more', () => {
    const timeline = timelineOf(
      event('loop', 0, { kind: 'crash', app: 'shop', host: 'h1', lastAt: startMs + 50 }),
      event('blog', 10, { app: 'blog' }),
      event('lost', dayMs, { kind: 'host-lost', host: 'h2' }),
    );
    expect(textsIn(timeline, { app: 'shop' })).toEqual(['loop', 'lost']);
    expect(textsIn(timeline, { host: 'h1' })).toEqual(['loop']);
    expect(textsIn(timeline, { since: startMs + 20, until: startMs + 30 })).toEqual(['loop']);
    expect(textsIn(timeline, { kinds: ['scale'] })).toEqual(['blog']);
    expect(timeline.find({ limit: 2 })).toMatchObject({ events: [{ text: 'blog' }, { text: 'lost' }], more: true });
    expect(timeline.find({ limit: 3 }).more).toBe(false);
  });

  it('keeps the newest days, also beside an event from a wrong clock', () => {
    const days = Array.from({ length: 50 }, (_, day) => event(`${day}`, day * dayMs));
    const texts = textsIn(timelineOf(...days, event('future', 5_000 * dayMs)));
    expect(texts).toHaveLength(keptDays);
    expect(texts).toEqual(expect.arrayContaining(days.slice(-31).map(({ text }) => text)));
  });

  it('bounds a day at the cost of its most frequent source, and says so', () => {
    const flood = Array.from({ length: 5_000 }, (_, index) => event(`flood ${index}`, 1 + index, { app: 'loud' }));
    const timeline = timelineOf(event('quiet', 0, { app: 'shop' }), ...flood);
    expect(bytesOf(timeline.recordsOf('2026-03-01'))).toBeLessThanOrEqual(maxDayBytes + 2);
    expect(textsIn(timeline, { app: 'shop' }).sort()).toEqual([expect.stringContaining('too many events'), 'quiet']);
    expect(textsIn(timeline, { limit: 1 })).toEqual(['flood 4999']);
    const before = timeline.digests();
    expect(timeline.merge(flood)).toEqual([]);
    expect(timeline.digests()).toEqual(before);
  });

  it('refuses invalid records, and keeps the fields of a newer version', () => {
    const newer = { ...event('newer', 0), kind: 'autoscale', reason: 'load' };
    const invalid = [null, {}, { ...event('a', 0), at: 1e300 }, { ...event('b', 0), changes: [{}] }];
    expect(timelineOf(...invalid, newer).find({}).events).toMatchObject([{ kind: 'autoscale', reason: 'load' }]);
  });
});

describe('the files of a timeline', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'events-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it('survive a restart, and end with their day', async () => {
    const first = openTimeline(folder, expect.unreachable);
    first.timeline.merge([event('old', -dayMs)]);
    await first.close();
    const second = openTimeline(folder, expect.unreachable);
    expect(textsIn(second.timeline)).toEqual(['old']);
    second.timeline.merge(Array.from({ length: keptDays }, (_, day) => event(`${day}`, day * dayMs)));
    await second.close();
    expect(readdirSync(folder).sort()[0]).toBe('2026-03-01.json');
    expect(openTimeline(folder, expect.unreachable).timeline.digests()).toEqual(second.timeline.digests());
  });

  it('are moved aside if they are damaged', async () => {
    writeFileSync(join(folder, '2026-03-01.json'), '{"version":1,"events":[');
    const lines: string[] = [];
    const stored = openTimeline(folder, (line) => lines.push(line));
    stored.timeline.merge([event('new', 0)]);
    await stored.close();
    expect(readdirSync(folder).sort()).toEqual(['2026-03-01.json', 'damaged-1.2026-03-01.json']);
    expect(lines).toEqual([expect.stringContaining('it is kept as')]);
  });

  it('report a failed write, and keep the events in memory', async () => {
    mkdirSync(join(folder, '2026-03-01.json.new'));
    const lines: string[] = [];
    const stored = openTimeline(folder, (line) => lines.push(line));
    stored.timeline.merge([event('new', 0)]);
    await stored.close();
    expect(lines).toEqual([expect.stringContaining('2026-03-01.json cannot be written')]);
    expect(textsIn(stored.timeline)).toEqual(['new']);
  });
});

describe('hosts with a timeline', () => {
  const hosts = new Map<string, { timeline: Timeline; replica: Replica }>();
  const dead = new Set<string>();
  const ids = ['a-monitor', 'b', 'c'];
  afterEach(() => {
    for (const { replica } of hosts.values()) replica.stop();
    hosts.clear();
    dead.clear();
  });

  function start(id: string) {
    const timeline = new Timeline();
    const replica = startReplica({
      id,
      timeline,
      log: expect.unreachable,
      members: () =>
        ids
          .filter((other) => other !== id)
          .map((other) => {
            const liveness = dead.has(other) || dead.has(id) ? 'dead' : 'alive';
            return { id: other, addr: other, hostname: other, liveness };
          }),
      http: {
        async postJson(addr, path, body, _timeoutMs, maxBytes) {
          const route = hosts.get(addr)?.replica.route;
          if (route === undefined) throw new PeerError(addr, path, 'no such route', 404);
          expect(bytesOf(body)).toBeLessThan(64 * 1024);
          const reply = await route.handle({ body: structuredClone(body) } as HttpRequest);
          const answer = JSON.stringify('json' in reply && reply.json);
          if (answer.length > maxBytes) throw new Error('the answer is too large');
          return JSON.parse(answer);
        },
      },
    });
    hosts.get(id)?.replica.stop();
    hosts.set(id, { timeline, replica });
    return { timeline, replica };
  }

  it('choose the first host with a timeline as the recorder', async () => {
    const [b, c] = [start('b'), start('c')];
    await Promise.all([b.replica.catchUp(), c.replica.catchUp()]);
    expect([b.replica.isRecorder(), c.replica.isRecorder()]).toEqual([true, false]);
    dead.add('b');
    expect(c.replica.isRecorder()).toBe(true);
  });

  it('send new events at once, and give all days to a reinstalled host', async () => {
    const [b, c] = [start('b'), start('c')];
    c.replica.publish([event('kill', 0)]);
    await expect.poll(() => textsIn(b.timeline)).toEqual(['kill']);
    const text = 'x'.repeat(500);
    b.timeline.merge(Array.from({ length: 8_000 }, (_, index) => event(`${index}`, (index % 30) * dayMs, { text })));
    const reinstalled = start('c');
    await reinstalled.replica.catchUp();
    expect(reinstalled.timeline.digests()).toEqual(b.timeline.digests());
  });

  it('exchange the events of both sides after a split', async () => {
    const [b, c] = [start('b'), start('c')];
    dead.add('c');
    b.replica.publish([event('of b', 0)]);
    c.replica.publish([event('of c', 1)]);
    await c.replica.catchUp();
    expect(textsIn(c.timeline)).toEqual(['of c']);
    dead.clear();
    await c.replica.catchUp();
    for (const { timeline } of [b, c]) await expect.poll(() => textsIn(timeline)).toEqual(['of b', 'of c']);
  });
});
