import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { lithosHost } from '../../support/lithos-host.ts';

it('a tree listens before it acts on its configs, so that a switch during its start is not lost', async () => {
  const host = lithosHost(process.getuid?.() ?? 0);
  onTestFinished(() => host.remove());
  host.want({ sleeper: 20 });
  host.launch();
  // Without a pause, because the start takes only milliseconds.
  const end = performance.now() + 30_000;
  while (!existsSync(join(host.dir, 'run/state/box')) && performance.now() < end);
  const listens = existsSync(join(host.dir, 'run/tree.sock'));
  await host.until('all instances', ({ containers }) => containers.length === 20);
  expect(listens).toBe(true);
});
