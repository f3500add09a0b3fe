import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { skipped } from '../support/skipped.ts';
import { type Booted, boot, cannotBoot } from './booted.ts';
import { debianPackage } from './place.ts';

const reason = cannotBoot();

describe.skipIf(skipped(reason === null, 'the quickstart of an installation', reason ?? ''))(
  'the quickstart of the Debian package in a read-only /usr, on a host without python3',
  () => {
    let machine: Booted;
    beforeAll(async () => {
      machine = await boot();
      machine.copyIn(debianPackage(), '/root/stellwerk.deb');
      await machine.must('dpkg -i /root/stellwerk.deb', { timeoutMs: 120_000 });
      await machine.must('useradd --create-home anna; mount --bind /usr /usr; mount -o remount,bind,ro /usr');
    });
    afterAll(async () => {
      await machine?.stop();
    });

    it('runs the whole demonstration as an ordinary user and leaves nothing in the home folder', async () => {
      const before = await machine.must('find /home/anna');
      const story = await machine.must("su anna -c 'stellwerk quickstart --check'", { timeoutMs: 240_000 });
      expect(story).toContain('ok    everything gone');
      expect(await machine.must('find /home/anna')).toBe(before);
    }, 240_000);
  },
);
