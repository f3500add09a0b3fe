import { expect, test } from 'vitest';
import { diskFile, diskFolder, stateFolder } from '../../src/features/builder/model/places.ts';
import { boot, cannotBoot } from '../packages/booted.ts';
import { rpmPackage } from '../packages/place.ts';
import { skipped } from '../support/skipped.ts';

const reason = cannotBoot();

// The machine is a Debian with rpm, whose database has none of the required packages.
test.skipIf(skipped(reason === null, 'the RPM package', reason ?? ''))(
  'the RPM package starts the services, keeps containers at an upgrade, and stops them at its removal',
  { timeout: 240_000 },
  async () => {
    const host = await boot();
    const on = (script: string): Promise<string> => host.must(`set -e\n${script}`);
    const rpm = 'rpm --force-debian --nodeps';
    try {
      host.copyIn(rpmPackage(), '/root/stellwerk.rpm');
      await on(`${rpm} --install /root/stellwerk.rpm`);
      expect(
        await on('systemctl is-enabled lithos-tree stellwerk-agent; systemctl is-enabled cantal-agent || true'),
      ).toBe('enabled\nenabled\ndisabled\n');
      expect(await on('stellwerk doctor')).toMatch(/^yes +packageFiles .* as they were packaged$.*^yes +memoryLimit/ms);
      await on(`mkdir -p /srv/images/one; cd /srv/images/one; mkdir config dev etc proc sys; cp /bin/busybox .
        echo '{ executable: /busybox, arguments: [sleep, "1000"] }' > config/sleep.yaml
        echo '{ image-dir: /srv/images, allow-users: [1], allow-groups: [1], default-user: 1, default-group: 1 }' \\
          > /etc/lithos/sandboxes/one.yaml
        echo 'sleep: { image: one, config: /config/sleep.yaml }' > /tmp/one.yaml; lithos switch one /tmp/one.yaml`);
      const container = await host.until('pgrep -x busybox');
      const agentPid = 'systemctl is-active --quiet stellwerk-agent; systemctl show -P MainPID stellwerk-agent';
      const agent = await on(agentPid);

      await on(`mkdir -p ${diskFolder}; truncate -s 64M ${diskFile}; mkfs.ext4 -q ${diskFile}
        mount ${diskFile} ${diskFolder}`);
      await on(`systemctl disable lithos-tree; ${rpm} --reinstall /root/stellwerk.rpm; mountpoint ${diskFolder}`);
      expect(await on(agentPid)).not.toBe(agent);
      expect(await on('pgrep -x busybox')).toBe(container);
      expect((await host.run('systemctl is-enabled lithos-tree')).output).toBe('disabled\n');

      await on(`${rpm} --erase stellwerk`);
      const left = 'pgrep -x "busybox|knot"; find /usr/lib /usr/bin /etc/systemd -name "stellwerk*"';
      expect((await host.run(left)).output).toBe('');
      await on(`test ! -e ${stateFolder}`);
    } finally {
      await host.stop();
    }
  },
);
