import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  type InstanceLogFiles,
  limitLog,
  removeOldLogs,
  surplusLogs,
  yieldLogs,
} from '../../src/lithos/logs/limit-logs.ts';
import { containerAddon } from '../../src/native/container.ts';

const mib = 1024 * 1024;

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'logs-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

describe('a log at its limit', () => {
  it('is rotated, and the configured number of old files is kept', () => {
    const path = join(dir, 'shop.log');
    for (const text of ['first', 'second', 'third', 'fourth']) {
      writeFileSync(path, text);
      expect(limitLog(path, { bytes: 5, files: 2 })).toBe(true);
    }
    expect(readdirSync(dir).sort()).toEqual(['shop.log.1', 'shop.log.2']);
    expect(readFileSync(`${path}.1`, 'utf8')).toBe('fourth');
    writeFileSync(path, 'last');
    expect(limitLog(path, { bytes: 5, files: 2 })).toBe(false);
    expect(limitLog(path, { bytes: null, files: 2 })).toBe(false);
    expect(limitLog(path, { bytes: 1, files: 0 })).toBe(true);
    expect(existsSync(path)).toBe(false);
  });

  it('is skipped while a knot rotates it', () => {
    const path = join(dir, 'shop.log');
    writeFileSync(path, 'full');
    const lock = containerAddon().tryLock(path);
    expect(limitLog(path, { bytes: 1, files: 1 })).toBe(false);
    containerAddon().closeFd(lock as number);
    expect(limitLog(path, { bytes: 1, files: 1 })).toBe(true);
  });
});

describe('logs of instances that no longer exist', () => {
  const log = (name: string, bytes: number, modifiedMs: number): InstanceLogFiles => ({
    name,
    bytes,
    modifiedMs,
    paths: [],
  });

  it('may use as much as one instance in each sandbox, and the newest stay', () => {
    const logs = [
      log('shop/web.0', 9 * mib, 1),
      log('shop/old.0', 1 * mib, 5),
      log('shop/old.1', 1 * mib, 4),
      log('shop/old.2', 1 * mib, 6),
      log('bank/old.0', 2 * mib, 1),
    ];
    const names = (limit: { bytes: number | null; files: number }) =>
      surplusLogs(logs, (name) => name === 'shop/web.0', limit).map(({ name }) => name);
    expect(names({ bytes: mib, files: 1 })).toEqual(['shop/old.1']);
    expect(names({ bytes: mib, files: 2 })).toEqual([]);
    expect(names({ bytes: null, files: 2 })).toEqual([]);
  });

  it('of a frequent job do not displace that of a rare one', () => {
    const log = (name: string, modifiedMs: number) => ({ name, bytes: 1, modifiedMs, paths: [] });
    const ticks = Array.from({ length: 100 }, (_, index) => log(`app@shop/tick-r1-${index + 2}.0`, index + 2));
    const surplus = surplusLogs([log('app@shop/nightly-r1-1.0', 1), ...ticks], () => false, {
      bytes: 2 ** 20,
      files: 1,
    });
    expect(surplus).toEqual(ticks.slice(0, 69).reverse());
  });

  it('are removed, but files of other programs are kept', () => {
    const line = `2026-01-31T23:59:59.123Z ${'x'.repeat(100_000)}\n`;
    mkdirSync(join(dir, 'shop'));
    const write = (name: string, text: string, at: number): void => {
      writeFileSync(join(dir, 'shop', name), text);
      utimesSync(join(dir, 'shop', name), at, at);
    };
    write('new.0.log', line, 9);
    write('old.0.log', line, 2);
    write('old.0.log.1', line, 1);
    write('access.1.log', 'not ours\n'.repeat(10_000), 1);
    write('web.0.log', line, 1);
    removeOldLogs(dir, (name) => name === 'shop/web.0', { bytes: 101_000, files: 0 });
    expect(readdirSync(join(dir, 'shop')).sort()).toEqual(['access.1.log', 'new.0.log', 'web.0.log']);
  });
});

describe('logs on a nearly full disk', () => {
  it('lose the oldest files of the largest log, and only as many as the disk lacks', () => {
    const mebibyte = 2 ** 20;
    mkdirSync(join(dir, 'shop'));
    for (const name of ['web.0.log', 'web.0.log.1', 'web.0.log.2', 'web.0.log.3', 'db.0.log', 'db.0.log.1']) {
      writeFileSync(join(dir, 'shop', name), '2026-01-01T00:00:00.000Z line\n');
      truncateSync(join(dir, 'shop', name), 50 * mebibyte);
    }
    yieldLogs(dir, { bytes: 4096 * mebibyte, freeBytes: 450 * mebibyte });
    expect(readdirSync(join(dir, 'shop')).sort()).toEqual(['db.0.log', 'db.0.log.1', 'web.0.log', 'web.0.log.1']);
  });
});
