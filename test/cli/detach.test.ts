import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ensureText } from '../../src/apps/setup/files.ts';
import { hashJson } from '../../src/base/canonical-json.ts';
import { detachFromLostHosts } from '../../src/features/backups/command/host/detach.ts';
import { JobShop, withReport } from '../apps/job-shop.ts';

it('a recovered host starts no instance of the lost one, and keeps the files of an administrator', async () => {
  const base = mkdtempSync(join(tmpdir(), 'detach-'));
  onTestFinished(() => rmSync(base, { recursive: true }));
  const shop = new JobShop();
  await shop.act('deploy', shop.upload(withReport({ at: '@yearly' })));
  const [data = {}] = shop.parents;
  const files = {
    'etc/lithos/master.yaml': '{}',
    'etc/lithos/processes/app@shop.yaml': '{}',
    'etc/lithos/processes/app@own.yaml': '{}',
    'var/lib/verwalter/schedule/schedule.json': JSON.stringify({
      timestamp: 1,
      origin: 'a'.repeat(32),
      hash: hashJson(data),
      data,
    }),
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(join(base, path, '..'), { recursive: true });
    ensureText(join(base, path), text);
  }
  detachFromLostHosts(base);
  expect(readdirSync(join(base, 'etc/lithos/processes'))).toEqual(['app@own.yaml']);
});
