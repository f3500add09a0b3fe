import { execFileSync, spawn, spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as immediate, setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { collectGarbage } from '../../../src/base/heap-bursts.ts';
import { startJournal } from '../../../src/cantal/journal.ts';
import { restoreHistory, type StorageOptions, startStorage } from '../../../src/cantal/storage.ts';
import { type Scanner, type ScannerOptions, createScanner as scannerOf } from '../../../src/native/scanner.ts';
import { skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';

// A scanner keeps several files open for each process and cgroup, and a test has up to ten scanners. So they see the
// machine without these, whose numbers depend on the other tests.
const procRoot = mkdtempSync(join(tmpdir(), 'proc-'));
for (const name of readdirSync('/proc'))
  if (!/^\d+$/.test(name)) symlinkSync(join('/proc', name), join(procRoot, name));
const sysRoot = mkdtempSync(join(tmpdir(), 'sys-'));
afterAll(() => {
  for (const root of [procRoot, sysRoot]) rmSync(root, { recursive: true });
});

/** Such scans take less than a millisecond. Without a pause, their time stamps would run ahead of the clock. */
function createScanner(more: Partial<ScannerOptions> = {}): Scanner {
  const scanner = scannerOf({ procRoot, sysRoot, ...more });
  const scanOnce = scanner.scanOnce.bind(scanner);
  return Object.defineProperty(scanner, 'scanOnce', {
    value() {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
      return scanOnce();
    },
  });
}

const hour = 3_600_000;
let folder = '';
let said: string[] = [];
const log = (line: string) => void said.push(line);
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'history-'));
  said = [];
});
afterEach(async () => {
  spawnSync('umount', ['-q', folder]);
  rmSync(folder, { recursive: true, force: true });
  // A scanner closes its files when it is collected. Those of all tests together can exceed the limit of this process.
  collectGarbage();
  await immediate();
});

const options = (scanner: StorageOptions['scanner'], more: object = {}) => ({
  scanner,
  folder,
  keepHistoryMs: hour,
  log,
  ...more,
});

/** The complete history of a machine metric, newest sample first. */
function past(scanner: Scanner, metric: string) {
  const key = scanner.keysSince(0).find(({ labels }) => labels.metric === metric && Object.keys(labels).length === 1);
  const history = key === undefined ? null : scanner.history(key.id, 10_000);
  return history === null ? [] : Array.from(history.timestamps, (time, index) => [time, history.exact[index]]);
}

async function saved(scans: number): Promise<Scanner> {
  const scanner = createScanner();
  for (let scan = 0; scan < scans; scan++) scanner.scanOnce();
  await startStorage(options(scanner)).stop();
  return scanner;
}

it('a restart restores the hour exactly and continues it', async () => {
  const before = await saved(30);
  const after = createScanner();
  // Several scans within a millisecond have time stamps ahead of the clock.
  await until(() => Date.now() > Number(past(before, 'uptime')[0]?.[0]));
  restoreHistory(options(after));
  after.scanOnce();
  for (const metric of ['uptime', 'memory.MemFree', 'cpu.user', 'net.IpExt.InOctets']) {
    expect(past(after, metric).slice(1), metric).toEqual(past(before, metric));
  }
  expect(past(before, 'uptime')).toHaveLength(30);
  expect(said).toEqual([]);
  expect(statSync(join(folder, 'current.history')).mode & 0o777).toBe(0o600);
});

it('a slow disk at the start does not move the history', async () => {
  const before = await saved(3);
  const path = join(folder, 'current.history');
  // The snapshot comes through a pipe, half a second after it was opened.
  execFileSync('sh', ['-c', 'mv "$0" "$0.saved" && mkfifo "$0"', path]);
  spawn('sh', ['-c', '{ sleep 0.5; cat "$0.saved"; } > "$0"', path], { stdio: 'ignore', timeout: 60_000 });
  const after = createScanner();
  restoreHistory(options(after));
  expect(said).toEqual([]);
  expect(past(after, 'uptime')).toEqual(past(before, 'uptime'));
});

it('a snapshot is written at each interval, and the status shows it', async () => {
  const scanner = createScanner({ intervalMs: 20 });
  scanner.start(() => {});
  const storage = startStorage(options(scanner, { everyMs: 50 }));
  try {
    expect(storage.status()).toBeNull();
    const timestamps = new Set<number>();
    await until(() => {
      const { timestamp } = storage.status() ?? {};
      if (timestamp !== undefined) timestamps.add(timestamp);
      return timestamps.size === 3;
    });
    expect([...timestamps]).toEqual([...timestamps].sort());
    expect(timestamps.size).toBe(3);
    expect(statSync(join(folder, 'current.history')).size).toBeGreaterThan(1000);
  } finally {
    scanner.stop();
    await storage.stop();
  }
});

it('a damaged, foreign or cut snapshot is set aside with a message, and the history starts empty', async () => {
  await saved(3);
  const path = join(folder, 'current.history');
  const whole = readFileSync(path);
  const middle = Math.floor(whole.length / 2);
  const flipped = Buffer.from(whole);
  flipped[middle] = (flipped[middle] ?? 0) ^ 1;
  const damaged = [flipped, whole.subarray(0, middle), Buffer.from('{"version": 2}'), Buffer.alloc(0)];
  for (const [index, bytes] of damaged.entries()) {
    said = [];
    writeFileSync(path, bytes);
    const scanner = createScanner();
    restoreHistory(options(scanner));
    expect(said).toEqual([
      expect.stringMatching(/^.*current\.history cannot be used: its? .*damaged-\d\.current\.history, the/),
    ]);
    expect(scanner.keysSince(0)).toEqual([]);
    expect(existsSync(path)).toBe(false);
    expect(readFileSync(join(folder, `damaged-${index + 1}.current.history`))).toEqual(Buffer.from(bytes));
    expect(scanner.scanOnce()).toBeGreaterThan(0);
  }
});

it('any bytes are refused with a reason', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), fc.boolean(), (bytes, headed) => {
      const scanner = createScanner();
      const given = headed ? Buffer.concat([Buffer.from('STWHIST2'), bytes]) : Buffer.from(bytes);
      expect(scanner.restoreHistory(given, Date.now()).problem).toMatch(/^it/);
    }),
  );
});

it('a snapshot of the previous version is kept aside with a message', async () => {
  const path = join(folder, 'current.history');
  writeFileSync(path, 'STWHIST1 and what it had');
  restoreHistory(options(createScanner()));
  expect(said).toEqual([expect.stringContaining('cannot be used: it is no snapshot of this version')]);
  expect(readFileSync(join(folder, 'damaged-1.current.history'), 'utf8')).toBe('STWHIST1 and what it had');
  expect(existsSync(path)).toBe(false);
});

it('with a slow disk, snapshots are rarer and never queue', async () => {
  const scanner = createScanner();
  scanner.scanOnce();
  let underWay = 0;
  let max = 0;
  let begun = 0;
  const slow: StorageOptions['scanner'] = {
    snapshot: () => scanner.snapshot(),
    restoreHistory: (bytes, nowMs) => scanner.restoreHistory(bytes, nowMs),
    takeJournal: () => scanner.takeJournal(),
    restoreJournal: (bytes, nowMs) => scanner.restoreJournal(bytes, nowMs),
    async saveHistory(fd, maxBytes) {
      begun += 1;
      underWay += 1;
      max = Math.max(max, underWay);
      await sleep(100);
      underWay -= 1;
      return scanner.saveHistory(fd, maxBytes);
    },
  };
  const storage = startStorage(options(slow, { everyMs: 5 }));
  for (let scan = 0; begun < 3; scan++) {
    scanner.scanOnce();
    await sleep(5);
    expect(scan).toBeLessThan(1000);
  }
  await storage.stop();
  expect(max).toBe(1);
  expect(begun).toBeLessThanOrEqual(5);
  expect(said).toEqual([]);
});

it('a missing file is fine, and an unreadable one is reported', () => {
  const scanner = createScanner();
  restoreHistory(options(scanner));
  expect(said).toEqual([]);
  mkdirSync(join(folder, 'current.history'));
  restoreHistory(options(scanner));
  expect(said).toEqual([expect.stringContaining('current.history cannot be used')]);
});

it('if the clock was set between two runs, the history is moved, with a message', async () => {
  const before = await saved(10);
  for (const set of [-hour, hour]) {
    said = [];
    const after = createScanner();
    const now = Date.now() + set;
    restoreHistory(options(after), () => now);
    expect(said).toEqual([expect.stringMatching(/the clock was set (back|forward) by \d+ ms since/)]);
    const times = past(after, 'uptime').map(([time]) => Number(time));
    expect(times).toHaveLength(10);
    expect(Math.abs(now - (times[0] ?? 0))).toBeLessThan(10_000);
    expect(past(after, 'uptime').map(([, value]) => value)).toEqual(past(before, 'uptime').map(([, value]) => value));
  }
});

describe('an agent that is killed', () => {
  /** Runs scans that are written to the journal, without a final snapshot. */
  async function killed(scans: number, more: object = {}) {
    const scanner = createScanner();
    restoreHistory(options(scanner));
    const storage = startStorage(options(scanner, { everyMs: 1e9, ...more }));
    for (let scan = 0; scan < scans; scan++) {
      scanner.scanOnce();
      await storage.scanned();
    }
    return scanner;
  }
  const restored = () => {
    const scanner = createScanner();
    restoreHistory(options(scanner));
    return scanner;
  };

  it('restores all its scans repeatedly without any snapshot', async () => {
    const first = await killed(5);
    expect(existsSync(join(folder, 'current.history'))).toBe(false);
    expect(past(restored(), 'cpu.user')).toEqual(past(first, 'cpu.user'));
    const third = await killed(3).then(() => killed(4));
    expect(past(third, 'uptime')).toHaveLength(12);
    expect(past(restored(), 'uptime')).toEqual(past(third, 'uptime'));
    expect(said).toEqual([]);
    // A regular end leaves no journal.
    const last = restored();
    last.scanOnce();
    await startStorage(options(last)).stop();
    expect(readdirSync(folder).filter((name) => name.endsWith('.journal'))).toEqual([]);
    expect(past(restored(), 'uptime')).toHaveLength(13);
  });

  it('loses only the part of a damaged journal after the damage, and nothing of the snapshot', async () => {
    const old = await saved(6);
    await killed(4);
    const path = join(folder, 'current.journal');
    const whole = readFileSync(path);
    for (const [bytes, scans] of [
      [whole.subarray(0, -3), 9],
      [Buffer.from('no journal at all, but longer than a head'), 6],
      [Buffer.alloc(0), 6],
    ] as const) {
      said = [];
      rmSync(join(folder, 'former.journal'), { force: true });
      writeFileSync(path, bytes);
      const after = restored();
      expect(past(after, 'uptime')).toHaveLength(scans);
      expect(past(after, 'uptime').slice(scans - 6)).toEqual(past(old, 'uptime'));
      expect(said).toEqual(
        bytes.length === 0 ? [] : [expect.stringMatching(/current\.journal is damaged: its last \d+ /)],
      );
      // The remaining part can be continued.
      await killed(1);
      expect(past(restored(), 'uptime')).toHaveLength(scans + 1);
    }
  });

  it('limits the size of the journal', async () => {
    const scanner = createScanner();
    const journal = startJournal({ scanner, folder, log, maxBytes: 50_000 });
    // The size of a scan depends on the host. Further scans show that the limit is logged only once.
    for (let scan = 0, beyond = 0; beyond < 10 && scan < 5_000; scan++) {
      scanner.scanOnce();
      await journal.write();
      beyond += said.length;
    }
    await journal.stop(false);
    expect(statSync(join(folder, 'current.journal')).size).toBeLessThanOrEqual(50_000);
    expect(said).toEqual([expect.stringMatching(/of 50000 that are allowed/)]);
  });
});

it('a clock that is temporarily days ahead removes no hourly snapshots', async () => {
  const now = Math.floor(Date.now() / hour);
  const names = [1, 2, 3].map((age) => `hourly-${now - age}.history`);
  for (const name of names) writeFileSync(join(folder, name), '');
  vi.spyOn(Date, 'now').mockReturnValue((now + 100) * hour + 5);
  try {
    await saved(1);
  } finally {
    vi.restoreAllMocks();
  }
  expect(readdirSync(folder)).toEqual(expect.arrayContaining(names));
  await saved(1);
  expect(readdirSync(folder)).toEqual(expect.arrayContaining([...names, `hourly-${now}.history`]));
});

it('the first snapshot of each hour is kept for 36 hours, unless the history is shorter than an hour', async () => {
  const now = Math.floor(Date.now() / hour);
  for (const age of [1, 36, 37, 100]) writeFileSync(join(folder, `hourly-${now - age}.history`), '');
  writeFileSync(join(folder, 'notes.txt'), '');
  await saved(1);
  const kept = readdirSync(folder).sort();
  expect(kept).toEqual(
    [`hourly-${now - 36}`, `hourly-${now - 1}`, `hourly-${now}`]
      .map((name) => `${name}.history`)
      .concat('notes.txt')
      .concat('current.history')
      .sort(),
  );
  expect(statSync(join(folder, `hourly-${now}.history`)).ino).toBe(statSync(join(folder, 'current.history')).ino);
  rmSync(folder, { recursive: true });
  const scanner = createScanner();
  scanner.scanOnce();
  await startStorage(options(scanner, { keepHistoryMs: hour / 2 })).stop();
  expect(readdirSync(folder)).toEqual(['current.history']);
});

it('a history above the size limit is not written, and this is reported once', async () => {
  const scanner = createScanner({ intervalMs: 20 });
  scanner.scanOnce();
  const storage = startStorage(options(scanner, { maxBytes: 1000, everyMs: 10 }));
  await until(() => said.length > 0);
  // Further attempts must not report it again.
  await sleep(100);
  await storage.stop();
  expect(said).toEqual([expect.stringMatching(/is not written: the history takes \d+ bytes, and 1000 are allowed/)]);
  expect(readdirSync(folder).filter((name) => name.includes('.history'))).toEqual([]);
});

it.skipIf(skipped(process.getuid?.() === 0, 'a full disk', 'needs root to mount a small tmpfs'))(
  'a full disk leaves the old snapshot whole and the scan undisturbed',
  async () => {
    // Enough for two snapshots of any host that runs tests.
    const size = 8 * 1024 * 1024;
    const small = ['-t', 'tmpfs', '-o', `size=${size}`, 'none', folder];
    expect(spawnSync('mount', small).status).toBe(0);
    await saved(1);
    const path = join(folder, 'current.history');
    const old = readFileSync(path);
    writeFileSync(join(folder, 'ballast'), Buffer.alloc(size - old.length - 8192));
    const scanner = await saved(5);
    expect(said).toEqual([expect.stringMatching(/cannot be written, the former one stays: ENOSPC/)]);
    expect(readFileSync(path)).toEqual(old);
    expect(scanner.scanOnce()).toBeGreaterThan(0);
    truncateSync(join(folder, 'ballast'));
    chmodSync(folder, 0o700);
    await startStorage(options(scanner)).stop();
    expect(readFileSync(path)).not.toEqual(old);
  },
);
