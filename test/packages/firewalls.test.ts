import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { writeSample } from '../support/sample.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { isThorough } from '../support/thorough.ts';
import { type Booted, type BootOptions, boot, cannotBoot, debianRoot } from './booted.ts';
import { expectPoolAndTunnel, unpackedPackage } from './installed.ts';
import { connectMachines } from './network.ts';
import { debianPackage } from './place.ts';

const reason = cannotBoot() ?? missingPrograms('ip');
const timeoutMs = 600_000;

/** `web` answers 500 unless it reaches `db`. */
const manifest = `memory: 32Mi
update: { watch: 0s }
processes:
  web: { instances: 2, environ: { NEEDS: DB } }
  db: { http: none, environ: { PORT: "8080" }, publish: ["2432:8080"] }
`;

const [ufw, firewalld, docker] = [
  {
    name: 'ufw',
    enable: 'ufw allow 22/tcp; ufw --force enable',
    reload: 'ufw reload',
    rules: 'ufw show added',
  },
  {
    name: 'firewalld',
    enable: 'systemctl enable --now firewalld',
    reload: 'firewall-cmd --reload; systemctl restart firewalld',
    rules:
      'firewall-cmd --reload; firewall-cmd --list-all-zones; firewall-cmd --get-services; firewall-cmd --get-policies',
  },
  {
    name: 'Docker',
    enable: 'systemctl enable --now docker',
    reload: 'systemctl restart docker',
    rules: 'iptables -S FORWARD | sort; ls /etc/systemd/system',
  },
] as const;

/** Each case boots two hosts. Docker's rules are independent of ufw's, and many servers have both. */
const cases = [[docker, ufw], [firewalld], ...(isThorough ? [[ufw], [docker]] : [])].map((all) => ({
  all,
  name: all.map(({ name }) => name).join('+'),
  enable: all.map(({ enable }) => enable).join('; '),
  reload: all.map(({ reload }) => reload).join('; '),
  rules: all.map(({ rules }) => rules),
}));

describe.skipIf(skipped(reason === null, 'real firewalls', reason ?? ''))(
  'a firewall that appears on an installed host',
  { timeout: timeoutMs },
  () => {
    const folder = mkdtempSync(join(tmpdir(), 'firewalls-'));
    const on = (host: Booted, script: string, input = ''): Promise<string> =>
      host.must(`set -e\n${script}`, { timeoutMs, input });
    let root: string;

    beforeAll(() => {
      root = debianRoot('bookworm', 'firewalls');
      writeSample(join(folder, 'shop'), { manifest });
    }, timeoutMs);
    afterAll(() => rmSync(folder, { recursive: true, force: true }));

    async function start(options: BootOptions): Promise<Booted> {
      const host = await boot({ root, patient: true, ...options });
      onTestFinished(host.stop);
      return host;
    }

    async function startNew(options: BootOptions): Promise<Booted> {
      const host = await start(options);
      await on(host, 'rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup');
      return host;
    }

    async function install(host: Booted): Promise<void> {
      host.copyIn(debianPackage(), '/tmp/stellwerk.deb');
      host.copyIn(join(folder, 'shop'), '/root/shop');
      await on(host, 'cp /root/shop/config/web.yaml /root/shop/config/db.yaml; dpkg -i /tmp/stellwerk.deb');
    }

    it.each(cases)('$name is reported, and setup corrects it until a purge', async ({ name, ...firewall }) => {
      const [disk, layer] = [join(folder, `${name}-disk`), join(folder, `${name}-layer`)];
      onTestFinished(() => rmSync(disk, { recursive: true, force: true }));
      let [web1, web2] = await Promise.all([
        startNew({ hostname: 'web1', disk }),
        startNew({ hostname: 'web2', layers: [unpackedPackage()] }),
      ]);
      await install(web1);
      const network = connectMachines(`firewalls-${process.pid}`, [web1, web2]);
      onTestFinished(network.remove);
      const works = async (): Promise<void> => {
        for (const address of ['10.78.0.1', '10.78.0.2'])
          for (const port of [80, 2432])
            await web2.until(`curl -sSf -m 5 -H 'Host: shop.apps.test' http://${address}:${port}`, 120_000);
        await web2.until('! stellwerk status --json | grep -E \'"(firewall|path-.*|agent-silent|host-fault)"\'');
        expect((await web1.run('stellwerk doctor')).output).toMatch(/^yes +forwarding +no firewall blocks the test/m);
        for (const host of [web1, web2]) await expectPoolAndTunnel(host, 1);
      };

      await on(web1, 'stellwerk setup --domain apps.test --acme off --no-firewall');
      await on(web1, 'cd /root/shop; stellwerk deploy');
      for (const each of firewall.all) {
        await on(web1, each.enable);
        await web1.until(`stellwerk status | grep -A 2 "web1: .*blocked by .*${each.name}" | grep "stellwerk setup"`);
      }
      const rules = () => Promise.all(firewall.rules.map((script) => on(web1, script)));
      const before = await rules();
      expect(await on(web1, 'stellwerk setup')).toContain('fix: stellwerk setup --firewall');
      expect((await web1.run('stellwerk doctor')).code).toBe(1);

      expect(await on(web1, 'stellwerk setup --firewall')).toMatch(/^Firewall: ufw .*^Firewall: firewalld .*Docker/ms);
      expect(await on(web1, 'stellwerk setup')).toContain('Nothing had to be changed.');
      await on(web2, firewall.enable);
      await on(web2, 'stellwerk setup --join 10.78.0.1', await on(web1, 'stellwerk hosts invite 2> /dev/null'));
      await works();
      await on(web1, firewall.reload);
      await works();

      await on(web1, 'systemctl stop stellwerk-agent lithos-tree');
      web1.saveDisk(layer);
      await web1.stop();
      web1 = await start({
        hostname: 'web1',
        disk,
        layers: [layer],
        powered: (machine) => network.connect(machine, 1),
      });
      await works();
      for (const [index, now] of (await rules()).entries()) expect(now).not.toBe(before[index]);

      await on(web1, 'dpkg --purge stellwerk');
      expect((await rules()).join('')).not.toMatch(/stellwerk|lithos|20000/);
      expect(
        await on(web1, 'ufw show added; grep -r stellwerk /etc/firewalld --include "*.xml" || true'),
      ).not.toContain('stellwerk');
    });
  },
);
