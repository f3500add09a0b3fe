import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { rememberCluster } from '../../../src/cli/install/remember.ts';

it.each([
  [true, 'Next, in the folder of a project:'],
  [false, 'When your key is allowed, in the folder of a project:'],
])('setup advises a deployment at once only if the key is allowed: %s', async (mayDeploy, line) => {
  const dir = mkdtempSync(join(tmpdir(), 'remember-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  // While another cluster is the current one, the advice does not depend on an agent of this machine.
  const clusters = [{ name: 'fra', hosts: ['ssh://deploy@fra.test'] }];
  writeFileSync(join(dir, 'clusters.json'), JSON.stringify({ version: 1, current: 'fra', clusters }));
  vi.stubEnv('STELLWERK_CLUSTERS_FILE', join(dir, 'clusters.json'));
  const lines = await rememberCluster({ hosts: ['ssh://deploy@ams.test'], former: [], name: 'ams' }, mayDeploy);
  expect(lines.slice(1)).toEqual([line, '  stellwerk deploy --to ams']);
});
