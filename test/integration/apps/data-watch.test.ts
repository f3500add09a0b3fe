import { closeSync, futimesSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { DataWatch } from '../../../src/apps/host/data-watch.ts';
import { until } from '../../support/until.ts';

it('takes an instance for blank while it only touches a deleted file, and not after its first file', async () => {
  const upper = mkdtempSync(join(tmpdir(), 'upper-'));
  mkdirSync(join(upper, 'tmp'));
  const heartbeat = openSync(join(upper, 'tmp/worker'), 'w');
  rmSync(join(upper, 'tmp/worker'));
  const timer = setInterval(() => futimesSync(heartbeat, new Date(), new Date()), 20);
  const watch = new DataWatch(() => {});
  onTestFinished(() => {
    watch.stop();
    clearInterval(timer);
    closeSync(heartbeat);
    rmSync(upper, { recursive: true });
  });
  const local = { app: { name: 'shop', specs: {} }, name: 'web', container: 'c', instance: { files: {} } };
  const written = () =>
    watch.complete({ 'shop/web': {} }, [local] as never, [{ name: 'c', written: { folder: upper } }] as never)[
      'shop/web'
    ]?.written;

  await until(() => written() === 'nothing');
  for (let beat = 0; beat < 10; beat++) {
    await sleep(20);
    expect(written()).toBe('nothing');
  }
  writeFileSync(join(upper, 'tmp/worker'), 'session');
  await until(() => written() === 'files');
});
