import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { skipped } from '../support/skipped.ts';
import { boot, cannotBoot } from './booted.ts';
import { bootInstalled } from './installed.ts';
import { debianPackage } from './place.ts';

const reason = cannotBoot();

test.skipIf(skipped(reason === null, 'booted machine', reason ?? ''))(
  'a machine boots with all recommended packages, runs commands and leaves nothing behind',
  async () => {
    const machine = await boot();
    try {
      expect(await machine.must('cat /proc/1/comm')).toBe('systemd\n');
      const recommended = execFileSync('dpkg-deb', ['--field', debianPackage(), 'Recommends'], { encoding: 'utf8' });
      expect(await machine.must(`dpkg --status ${recommended.replaceAll(',', '')}`)).toContain('Package: btrfs-progs');
      expect(await machine.run('echo out; echo err >&2; exit 7')).toEqual({ code: 7, output: 'out\nerr\n' });
      expect(await machine.must('cat', { input: 'text' })).toBe('text');
      // While this process is stalled, several commands end at once.
      const stalls = setInterval(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3), 1);
      onTestFinished(() => clearInterval(stalls));
      for (let round = 0; round < 100; round++)
        expect(await Promise.all([1, 2, 3, 4].map((number) => machine.must(`printf ${number}`)))).toEqual([...'1234']);
      machine.copyIn(import.meta.filename, '/root/copy');
      expect(await machine.must('systemd-run --wait --pipe --quiet head -c 6 /root/copy')).toBe('import');
    } finally {
      await machine.stop();
    }
    expect(existsSync(`/proc/${machine.pid}`)).toBe(false);
  },
);

test.skipIf(reason !== null)(
  'a host whose /etc is made at boot gets users, folders and an empty configuration',
  async () => {
    const machine = await bootInstalled();
    try {
      expect(await machine.must('stat -c "%n %U:%G %a %s" /etc/lithos/master.yaml')).toBe(
        '/etc/lithos/master.yaml root:root 644 0\n',
      );
      expect(await machine.must('stat -c "%U:%G %a" /etc/lithos/processes')).toBe('root:stellwerk 775\n');
      await machine.must('systemctl start lithos-tree stellwerk-agent');
      expect(await machine.must('curl -sSf http://127.0.0.1:8379/v1/status')).toContain('"schedule"');
      // A second tree must fail with one message and not be restarted.
      await machine.run('systemd-run --unit=second --service-type=notify lithos tree');
      await machine.until('journalctl -u second | grep "Master pid"');
      expect((await machine.run('systemctl show -P ExecMainStatus second; journalctl -u second')).output).toMatch(
        /^78\n(?:.*\n)*.*Master pid is \d+\. And there is alive process/,
      );
    } finally {
      await machine.stop();
    }
  },
);

test.skipIf(reason !== null)('the agent of a patient host gets the slower timing', async () => {
  const machine = await bootInstalled({ patient: true });
  onTestFinished(machine.stop);
  expect(await machine.must('systemctl show --property Environment stellwerk-agent')).toContain('--network wan');
});
