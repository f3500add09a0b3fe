import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { skipped } from '../support/skipped.ts';
import { type Booted, boot, cannotBoot, repository } from './booted.ts';
import { installedCheckout } from './installed.ts';

const reason = cannotBoot();

describe.skipIf(skipped(reason === null, 'the quickstart of an installation', reason ?? ''))(
  'the quickstart of an installation that nobody can write to, on a Debian without python3 and nginx',
  () => {
    const installed = installedCheckout();
    const example = join('examples', 'quickstart');
    cpSync(join(repository, example), join(installed.folder, 'usr', 'lib', 'stellwerk', example), { recursive: true });
    let machine: Booted;
    beforeAll(async () => {
      machine = await boot({ layers: [installed.folder] });
      await machine.must('useradd --create-home anna; mount --bind /usr /usr; mount -o remount,bind,ro /usr');
    }, 120_000);
    afterAll(async () => {
      await machine?.stop();
      installed.remove();
    }, 60_000);

    it('runs the whole demonstration as an ordinary user and leaves nothing in the home folder', async () => {
      const before = await machine.must('find /home/anna');
      const story = await machine.must("su anna -c 'stellwerk quickstart --check'", { timeoutMs: 240_000 });
      expect(story).toContain('ok    everything gone');
      expect(await machine.must('find /home/anna')).toBe(before);
    }, 240_000);
  },
);
