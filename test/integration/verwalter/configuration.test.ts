import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { appsLibrary } from '../../../src/apps/policy/library.ts';
import { openConfiguration } from '../../../src/verwalter/configuration/configuration.ts';
import { defaultLimits, runScheduler } from '../../../src/verwalter/scheduler/engine.ts';
import { until } from '../../support/until.ts';

it('loads the scheduler again if it has exceeded its time limit on a busy host', async () => {
  const configDir = mkdtempSync(join(tmpdir(), 'configuration-'));
  const errors: (string | null)[] = [];
  const configuration = openConfiguration({
    library: appsLibrary,
    configDir,
    runner: {
      run: (request) =>
        runScheduler(
          { ...request, library: appsLibrary },
          errors.length === 0 ? { ...defaultLimits, timeLimitMs: 1 } : defaultLimits,
        ),
    },
    strictScheduler: false,
    setError: (kind, text) => kind === 'scheduler_load' && errors.push(text),
    onChange() {},
    onFiles() {},
  });
  onTestFinished(() => {
    configuration.stop();
    rmSync(configDir, { recursive: true });
  });
  await until(() => configuration.sources() !== null);
  expect(errors).toEqual([expect.stringContaining('time limit'), null]);
});

it('tries a changed scheduler again if its dry run has exceeded the time limit', async () => {
  const configDir = mkdtempSync(join(tmpdir(), 'configuration-'));
  const write = (comment: string) =>
    writeFileSync(join(configDir, 'scheduler/v1/main.lua'), `return { scheduler = function() end } -- ${comment}`);
  mkdirSync(join(configDir, 'scheduler/v1'), { recursive: true });
  write('first');
  const refusals = [{ error: 'the dry run takes too long', limit: 'time' as const }];
  const configuration = openConfiguration({
    library: appsLibrary,
    configDir,
    runner: { run: (request) => runScheduler({ ...request, library: appsLibrary }, defaultLimits) },
    strictScheduler: false,
    tryOut: async () => refusals.shift() ?? null,
    setError() {},
    onChange() {},
    onFiles() {},
  });
  onTestFinished(() => {
    configuration.stop();
    rmSync(configDir, { recursive: true });
  });
  const first = await until(() => configuration.sources());
  write('second');
  await until(() => configuration.sources() !== first);
  expect(refusals).toEqual([]);
});

it('doubles the pause between loads that exceed the time limit, and starts anew with other sources', async () => {
  vi.useFakeTimers();
  const configDir = mkdtempSync(join(tmpdir(), 'configuration-'));
  const file = join(configDir, 'scheduler/v1/main.lua');
  mkdirSync(join(configDir, 'scheduler/v1'), { recursive: true });
  writeFileSync(file, 'while true do end');
  const message = 'scheduler/v1: time limit of 5000 ms exceeded';
  const startMs = performance.now();
  const seconds: number[] = [];
  const errors: (string | null)[] = [];
  const configuration = openConfiguration({
    library: appsLibrary,
    configDir,
    runner: {
      async run() {
        seconds.push(Math.round((performance.now() - startMs) / 1000));
        return { ok: false, kind: 'time', message, traceback: '', log: '', durationMs: 0 };
      },
    },
    strictScheduler: false,
    setError: (kind, text) => kind === 'scheduler_load' && errors.push(text),
    onChange() {},
    onFiles() {},
  });
  onTestFinished(() => {
    configuration.stop();
    vi.useRealTimers();
    rmSync(configDir, { recursive: true });
  });
  await vi.advanceTimersByTimeAsync(400_000);
  expect(seconds).toEqual([0, 10, 30, 70, 150, 270, 390]);
  expect(errors[1]).toBe(`${message}; it is tried again after 20 s`);
  writeFileSync(file, 'repeat until false');
  await vi.advanceTimersByTimeAsync(6_000);
  expect(errors.at(-1)).toBe(`${message}; it is tried again after 10 s`);
});
