import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openConfiguration } from '../../src/verwalter/configuration/configuration.ts';
import { defaultLimits, runScheduler } from '../../src/verwalter/scheduler/engine.ts';
import { until } from '../support/until.ts';

it('loads the scheduler again if it has exceeded its time limit on a busy host', async () => {
  const configDir = mkdtempSync(join(tmpdir(), 'configuration-'));
  const errors: (string | null)[] = [];
  const configuration = openConfiguration({
    configDir,
    runner: {
      run: (request) =>
        runScheduler(request, errors.length === 0 ? { ...defaultLimits, timeLimitMs: 1 } : defaultLimits),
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
}, 90_000);
