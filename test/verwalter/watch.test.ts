import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { watchFolders } from '../../src/verwalter/configuration/watch.ts';
import { until } from '../support/until.ts';

it('reports nothing for unchanged folders, but a new root, a new file and a link that leads elsewhere', async () => {
  // The usual folder for temporary files may be on a file system that is polled.
  const dir = mkdtempSync(join('/dev/shm', 'watch-'));
  const at = (path: string): string => join(dir, path);
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  let calls = 0;
  const stop = watchFolders([at('link/runtime')], { changed: () => calls++, isUnsettled: () => false });
  onTestFinished(() => {
    stop();
    vi.useRealTimers();
    rmSync(dir, { recursive: true });
  });
  const callsOfPolls = (): number => {
    calls = 0;
    vi.advanceTimersByTime(20_000);
    return calls;
  };
  expect(callsOfPolls()).toBe(0);
  for (const version of ['a', 'b']) {
    mkdirSync(at(`${version}/runtime/deep`), { recursive: true });
    rmSync(at('link'), { force: true });
    symlinkSync(version, at('link'));
    expect([callsOfPolls(), callsOfPolls()]).toEqual([1, 0]);
    writeFileSync(at(`${version}/runtime/deep/x.yaml`), '1');
    await until(() => calls > 0);
  }
});
