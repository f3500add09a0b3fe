import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { repositoryId } from '../../../../src/features/backups/repository.ts';
import { withRestic } from '../../../../src/features/backups/restic.ts';
import { useProxy } from '../../../support/proxy.ts';
import { missingPrograms, skipped } from '../../../support/skipped.ts';

const missing = missingPrograms('restic');

describe.skipIf(skipped(missing === null, 'backups through a proxy', missing ?? ''))('restic', () => {
  it('takes the proxy of the environment', async () => {
    const asked = await useProxy();
    const workDir = mkdtempSync(join(tmpdir(), 'restic-'));
    const stop = new AbortController();
    const access = { repository: 'rest:https://backups.test/main', password: 'example' };
    // Newer versions repeat a refused request for minutes.
    const ended = withRestic(access, { workDir, stalledMs: 60_000, signal: stop.signal }, repositoryId).catch(() => {});
    onTestFinished(async () => {
      stop.abort();
      await ended;
      rmSync(workDir, { recursive: true });
    });
    await expect.poll(() => asked[0], { timeout: 30_000 }).toBe('CONNECT backups.test:443 anna:p@ssword');
  });
});
