import { describe, expect, it } from 'vitest';
import { historyOf, type TimedMoment, topOf } from '../../src/cantal/top/answer.ts';
import { type UsageRecord, usageRecord } from '../../src/cantal/top/record.ts';
import { topRoutes } from '../../src/cantal/top/routes.ts';
import { topText } from '../../src/cli/cluster/top/text.ts';
import { rangeOf } from '../../src/cli/remote/time-range.ts';
import { router } from '../../src/http/router.ts';
import type { ProcessRow } from '../../src/native/scanner.ts';
import { processRow } from './memory-scanner.ts';

const machine = { cpuShare: 0.5, memoryUsedBytes: 3000, memoryTotalBytes: 10_000 };
const gib = 1024 ** 3;

/** Scans every 10 s, of which each is recorded; scan N is at N * 10 000 ms. */
function recordOf(...scans: readonly (readonly ProcessRow[])[]): UsageRecord {
  const record = usageRecord({ everyScans: 1, maxMoments: 360 });
  for (const [index, rows] of scans.entries())
    record.scanned(index + 1, () => ({ uptimeMs: (index + 1) * 10_000, rows, machine }));
  return record;
}
const timed = (record: UsageRecord): readonly TimedMoment[] =>
  record.moments().map((moment) => ({ ...moment, time: moment.scan * 10_000 }));

const shell = processRow({ pid: 1, name: 'sh', rss: 10 });
const hog = (rss: number, more: Partial<ProcessRow> = {}) =>
  processRow({ pid: 7, startTime: 99, name: 'python3', cmdline: 'python3\0hog.py\0', uid: 1000, rss, ...more });

describe('the record of consumers', () => {
  it('has a process after its end, with its peak and the times when it was seen', () => {
    const moments = timed(recordOf([shell], [shell, hog(2 * gib)], [shell, hog(2.5 * gib)], [shell], [shell]));
    const top = topOf(moments, { from: 20_000, to: 40_000 }, 'memory', 0);
    expect(top).toMatchObject({ from: 20_000, to: 40_000 });
    expect(top?.consumers.map(({ process }) => process.name)).toEqual(['python3', 'sh']);
    expect(top?.consumers[0]).toMatchObject({
      process: { pid: 7, command: 'python3 hog.py', uid: 1000 },
      used: { memory: 2.5 * gib },
      highestAt: 30_000,
      firstSeen: 20_000,
      lastSeen: 30_000,
    });
  });

  it('measures processors and disks between two moments, also of new processes and not over a reused pid', () => {
    const used = { userTime: 500, systemTime: 500, readBytes: 50_000, writeBytes: 50_000 };
    const moments = timed(
      recordOf(
        [shell, hog(1, used)],
        [shell, hog(1, { ...used, userTime: 1500 })],
        [shell, hog(1, { ...used, startTime: 100 })],
      ),
    );
    const of = (index: number) => moments[index]?.processes.find(({ process }) => process.pid === 7)?.used;
    // What it used before the agent started has no known time.
    expect(of(0)).toMatchObject({ cpu: null, disk: null });
    expect(of(1)).toMatchObject({ cpu: 1, disk: 0 });
    expect(of(2)).toMatchObject({ cpu: 1, disk: 10_000 });
  });

  it('keeps the eight largest of each resource and the sums of all, for the given number of moments', () => {
    const many = Array.from({ length: 50 }, (_, pid) =>
      processRow({ pid: pid + 1, name: 'php', rss: pid + 1, fds: 50 - pid }),
    );
    const record = usageRecord({ everyScans: 5, maxMoments: 3 });
    for (let scan = 1; scan <= 50; scan++) record.scanned(scan, () => ({ uptimeMs: scan * 2000, rows: many, machine }));
    expect(record.moments().map(({ scan }) => scan)).toEqual([36, 41, 46]);
    const [moment] = record.moments();
    expect(moment?.processes).toHaveLength(16);
    expect(moment?.programs).toEqual([
      { name: 'php', processes: 50, used: { memory: 1275, cpu: 0, disk: null, network: null, files: 1275 } },
    ]);
    expect(moment?.cgroups).toEqual([]);
  });

  it('has the history of programs and cgroups, highest peak first', () => {
    const a = processRow({ pid: 1, name: 'a', rss: 5, cgroup: 'x' });
    const b = processRow({ pid: 2, name: 'b', rss: 9, cgroup: 'x' });
    const moments = timed(recordOf([a], [a, b], [a]));
    expect(historyOf(moments, 'memory', 'program', 8)).toEqual({
      times: [10_000, 20_000, 30_000],
      lines: [
        { name: 'b', values: [null, 9, null] },
        { name: 'a', values: [5, 5, 5] },
      ],
    });
    expect(historyOf(moments, 'memory', 'cgroup', 8).lines).toEqual([{ name: 'x', values: [5, 14, 5] }]);
  });
});

describe('GET /v1/top', () => {
  const moments = timed(recordOf([shell], [shell, hog(2 * gib)], [shell]));
  const routes = router(topRoutes({ moments: () => moments, processes: () => [shell] }));
  const get = async (path: string) => {
    const [pathname = '', query] = path.split('?');
    const found = routes.match('GET', pathname);
    if (found.kind !== 'route') throw new Error(found.kind);
    return (await found.route.handle({ query: new URLSearchParams(query) } as never)) as {
      readonly status: number;
      readonly json: Readonly<Record<string, never>>;
    };
  };

  it('answers with the nearest moment, now without a time', async () => {
    const { json } = await get('/v1/top?from=23000&to=23000');
    expect(json).toMatchObject({
      from: 20_000,
      to: 20_000,
      machine: { cpu_percent: 50, memory_used: 3000, memory_total: 10_000 },
      processes: [
        { pid: 7, name: 'python3', cmdline: 'python3 hog.py', running: false, rss: 2 * gib },
        { pid: 1, name: 'sh', user: 'root', running: true, first_seen: 10_000, last_seen: 30_000 },
      ],
    });
    expect((await get('/v1/top')).json).toMatchObject({ from: 30_000, processes: [{ pid: 1 }] });
  });

  it('names what is wrong with a request, and what the record has', async () => {
    expect(await get('/v1/top?by=heat')).toMatchObject({
      status: 400,
      json: { error: 'by: one of memory, cpu, disk, network, files' },
    });
    expect(await get('/v1/top?limit=0')).toMatchObject({ status: 400 });
    expect(await get('/v1/top?from=30000&to=20000')).toMatchObject({ status: 400 });
    expect(await get('/v1/top/history?group=user')).toMatchObject({ status: 400 });
    expect(await get('/v1/top?from=900000&to=900000')).toMatchObject({
      status: 404,
      json: {
        error: 'nothing is recorded for this time; the record has 1970-01-01T00:00:10.000Z to 1970-01-01T00:00:30.000Z',
      },
    });
  });
});

describe('cantal top', () => {
  const now = new Date(2026, 11, 22, 0, 30, 5).getTime();

  it('takes times as people write them', () => {
    const at = (text: string) => {
      const found = rangeOf(text, now);
      return 'problem' in found
        ? found.problem
        : [found.from, found.to].map((ms) => new Date(ms).toLocaleString('sv-SE'));
    };
    expect(at('00:12')).toEqual(['2026-12-22 00:12:00', '2026-12-22 00:12:59']);
    expect(at('0:12:30')).toEqual(['2026-12-22 00:12:30', '2026-12-22 00:12:30']);
    // Today this is in the future.
    expect(at('23:59')).toEqual(['2026-12-21 23:59:00', '2026-12-21 23:59:59']);
    expect(at('2026-12-21 23:40')).toEqual(['2026-12-21 23:40:00', '2026-12-21 23:40:59']);
    expect(at('10m')).toEqual(['2026-12-22 00:20:05', '2026-12-22 00:20:05']);
    expect(at('10 min ago')).toEqual(at('10m'));
    expect(rangeOf('2026-12-21T22:40:00Z', now)).toMatchObject({ from: Date.UTC(2026, 11, 21, 22, 40) });
    expect(at('25:00')).toBe('"25:00": there is no such time');
    expect(at('noon')).toMatch(/^"noon": expected a time such as 10m/);
  });

  it('prints a table that fits the terminal, without control characters of command lines', () => {
    const process = {
      pid: 7,
      name: 'python3',
      cmdline: 'python3 \u001b[2Jhog.py',
      uid: 1000,
      user: null,
      cgroup: 'shop',
      container: null,
      runtime: null,
      start_timestamp: now,
      running: false,
      first_seen: now,
      last_seen: now + 40_000,
      highest_at: now,
      rss: 2.5 * gib,
      cpu_percent: 99.6,
      disk_bps: null,
      network_bps: null,
      num_fds: 4,
    };
    const answer = {
      from: now,
      to: now,
      machine: { cpu_percent: 45.2, memory_used: 3 * gib, memory_total: 23 * gib },
      processes: [process],
    };
    expect(topText(answer, null).split('\n')).toEqual([
      '00:30:05, memory 3.0 GiB of 23 GiB, CPU 45 % of all cores',
      '',
      ' MEMORY    CPU  DISK  NET  FILES  PID  USER  SEEN                  CGROUP  COMMAND',
      '2.5 GiB  100 %     -    -      4    7  1000  00:30:05 to 00:30:45  shop    python3  [2Jhog.py',
      '',
    ]);
    expect(topText(answer, 40).split('\n')[3]).toBe('2.5 GiB  100 %     -    -      4    7  …');
    expect(topText({ ...answer, processes: [] }, null)).toContain('no process used this resource');
  });
});
