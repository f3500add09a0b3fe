import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import type { HostSettings } from '../../src/apps/model/host-settings.ts';
import { calmMarkOf, calmMarks, endClosing } from '../../src/apps/router/calm.ts';
import { connectionCloser } from '../../src/apps/router/closing.ts';
import { routerPath } from '../../src/apps/router/layout.ts';
import { workersOf } from '../../src/apps/router/masters.ts';
import type { Location } from '../../src/apps/router/routing.ts';
import { sampleFile } from '../../src/apps/router/samples.ts';
import { ensureText } from '../../src/apps/setup/files.ts';
import { childrenOf } from '../support/proc.ts';
import { scratchFolder } from '../support/scratch.ts';

it('closes the connections of clients until a slow reload has retired the old workers', async () => {
  const folder = scratchFolder('closing-', 'disk');
  onTestFinished(folder.remove);
  const settings = { state: folder.dir } as HostSettings;
  const isClosing = () => existsSync(routerPath(settings, 'closing'));
  ensureText(`${routerPath(settings, 'log')}/shop.log`, 'a request');
  mkdirSync(routerPath(settings, 'calm'));
  const showsCalmMarks = () => existsSync(routerPath(settings, 'open'));
  endClosing(settings);
  let workers = [7];
  await connectionCloser(settings, () => workers).around(async () => {});
  await sleep(1_500);
  expect([isClosing(), showsCalmMarks()]).toEqual([true, false]);
  workers = [8];
  await expect.poll(isClosing).toBe(false);
  expect(showsCalmMarks()).toBe(true);
});

it('marks only the servers that have no paused app and no sampled door', () => {
  const serverOf = (...all: readonly (readonly [string, number | null])[]) => ({
    locations: all.map(([app, door]) => ({ app, door }) as Location),
  });
  const servers = [serverOf(['shop', 2000], ['docs', null]), serverOf(['shop', 2000]), serverOf(['blog', 20_001])];
  const [both, shop, blog] = servers.map(({ locations }) => calmMarkOf(locations));
  expect(calmMarks(servers, ['docs'], [])).toEqual([shop, blog]);
  expect(calmMarks(servers, [], [sampleFile(20_001, '10.82.0.64')])).toEqual([both, shop]);
  expect(new Set([both, shop, blog]).size).toBe(3);
});

it('does not take the children of a start script for workers', async () => {
  const script = spawn('sh', ['-c', 'cat; true']);
  onTestFinished(() => void script.stdin.end());
  await once(script, 'spawn');
  await expect.poll(() => childrenOf(script.pid)).toHaveLength(1);
  expect(workersOf(script.pid ?? 0)).toEqual([]);
});
