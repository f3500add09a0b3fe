import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { destinationOf } from '../../src/cli/remote/targets.ts';

it.each([
  ['fra', 'ams'],
  ['ams', undefined],
])('advice for the current cluster needs --to only if the project names another one: %s', async (cluster, detour) => {
  const dir = mkdtempSync(join(tmpdir(), 'detour-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const clusters = ['fra', 'ams'].map((name) => ({ name, hosts: [`ssh://${name}.test`] }));
  writeFileSync(join(dir, 'clusters.json'), JSON.stringify({ version: 1, current: 'ams', clusters }));
  writeFileSync(join(dir, 'stellwerk.yaml'), `name: shop\nimage: shop:1\ncluster: ${cluster}\n`);
  vi.stubEnv('STELLWERK_CLUSTERS_FILE', join(dir, 'clusters.json'));
  vi.spyOn(process, 'cwd').mockReturnValue(dir);
  expect((await destinationOf({ to: 'ams' }, 'project')).detour).toBe(detour);
});
