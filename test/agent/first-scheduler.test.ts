import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { hasFirstScheduler, writeFirstScheduler } from '../../src/agent/first-scheduler.ts';
import { runScheduler } from '../../src/verwalter/scheduler/engine.ts';

it('the scheduler of a new cluster keeps what runs, and never replaces another one', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'first-scheduler-'));
  try {
    expect(hasFirstScheduler(folder)).toBe(false);
    writeFirstScheduler(folder);
    expect(hasFirstScheduler(folder)).toBe(true);
    const file = join(folder, 'scheduler', 'v1', 'main.lua');
    const sources = { 'main.lua': readFileSync(file, 'utf8') };
    const scheduleFor = async (parents: readonly unknown[]): Promise<unknown> => {
      const run = await runScheduler({ sources, input: { parents }, seed: 1 });
      return run.ok ? JSON.parse(run.text ?? '') : run;
    };
    const empty = { roles: {}, nodes: {} };
    const running = { roles: { web: { template: 'web' } }, nodes: { web1: { roles: { web: { instances: 2 } } } } };
    expect(await scheduleFor([])).toEqual(empty);
    // A host that has just joined may bring an empty schedule, which is newer.
    expect(await scheduleFor([empty, running])).toEqual(running);

    writeFileSync(file, '-- our own\n');
    writeFirstScheduler(folder);
    expect(readFileSync(file, 'utf8')).toBe('-- our own\n');
    expect(hasFirstScheduler(folder)).toBe(false);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
