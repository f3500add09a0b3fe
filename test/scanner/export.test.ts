import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { collectGarbage } from '../../src/base/heap-bursts.ts';
import { openScanner, shareScanner } from '../../src/native/export.ts';
import { smallScanner } from './small-scanner.ts';

const root = join(import.meta.dirname, '../..');
let folder: string;

beforeAll(async () => {
  // Next to package.json, because the program searches for its addon from there.
  folder = mkdtempSync(join(root, 'build', 'export-test-'));
  await build({
    entryPoints: [join(import.meta.dirname, 'export-threads.ts')],
    outfile: join(folder, 'threads.mjs'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    logLevel: 'silent',
  });
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const threads = async (order: string) =>
  (await promisify(execFile)(process.execPath, [join(folder, 'threads.mjs'), order], { timeout: 60_000 })).stdout;

describe('a scanner that several threads read', () => {
  const whole = {
    keys: true,
    generation: true,
    numbers: [true, true, 1],
    all: [true, true, true, true],
    health: true,
    keyGeneration: true,
  };

  it('is the same for all of them, and stays when readers end', async () => {
    const [same, after] = (await threads('readers-first')).trim().split('\n');
    expect(same).toBe('true');
    expect(JSON.parse(after ?? '')).toEqual(whole);
  });

  it('keeps its last scan when the scanning thread has ended', async () => {
    expect(await threads('owner-first')).toBe('true\ntrue\n');
  });

  it('may end with all of them at once', async () => {
    expect(await threads('together')).toBe('true\n');
  });

  it('is scanned only by the first one', () => {
    const scanner = smallScanner();
    const reader = openScanner(shareScanner(scanner));
    scanner.scanOnce();
    expect(reader.snapshot().generation).toBe(1);
    expect(() => reader.scanOnce()).toThrow('another thread is scanning');
    expect(() => reader.restoreHistory(Buffer.alloc(0), 0)).toThrow('there were scans already');
    expect(() => openScanner({ scanner: 4_000_000_000 })).toThrow('the one to read is gone');
  });

  it('can be opened as long as its handle is held', async () => {
    const share = () => {
      const scanner = smallScanner();
      scanner.scanOnce();
      return shareScanner(scanner);
    };
    const handle = share();
    collectGarbage();
    // The addon's finalizers run after the collection.
    await setImmediate();
    await setImmediate();
    expect(openScanner(handle).snapshot().generation).toBe(1);
  });

  it('never changes earlier views, however many scans follow', () => {
    const scanner = smallScanner();
    const reader = openScanner(shareScanner(scanner));
    scanner.scanOnce();
    const shown = reader.snapshot();
    const values = [...shown.unsigned];
    for (let scan = 0; scan < 5; scan++) scanner.scanOnce();
    expect([...shown.unsigned]).toEqual(values);
    expect(reader.snapshot().generation).toBe(6);
    expect([...reader.snapshot().unsigned]).not.toEqual(values);
  });
});
