import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { DoorTable } from '../../src/lithos/doors/api.ts';
import { type Booted, boot } from '../packages/booted.ts';
import { nameMachine } from '../packages/manual.ts';
import { connectMachines } from '../packages/network.ts';
import { debianPackage } from '../packages/place.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { bootGuest, cannotBootGuest, type Guest, guestTimeoutMs } from './guest.ts';

const title = 'a guest with the kernel of Debian 13';
const reason = cannotBootGuest() ?? missingPrograms('umoci');
const timeoutMs = 3 * guestTimeoutMs;
const guestAddress = '10.78.0.2';

const manifest = `image: ./image
memory: 64Mi
place: { labels: { kernel: stock } }
update: { watch: 0s, ready-within: 10min }
processes:
  web: { port: 8080, volumes: { /data: data } }
  # A second process gives the app a dnsmasq.
  idle: { run: exec /bin/busybox sleep 86400, http: none, update: { ready-within: 10min } }
`;
/** Like Ubuntu's profiles, each allows only what the program needs on a host. */
const profiles = `include <tunables/global>
profile wg /usr/bin/wg {
  include <abstractions/base>
  include <abstractions/nameservice>
  capability net_admin,
  capability net_bind_service,
  network,
  /usr/bin/wg mr,
  /etc/wireguard/{,**} rw,
}
profile dnsmasq /usr/sbin/dnsmasq {
  include <abstractions/base>
  /usr/sbin/dnsmasq mr,
}
profile busybox /{,usr/}bin/busybox {
  /{,usr/}bin/busybox mr,
}
`;
const enforce = `set -e
cat > /etc/apparmor.d/of-the-host; apparmor_parser --replace /etc/apparmor.d/of-the-host
echo kernel.apparmor_restrict_unprivileged_unconfined=1 > /etc/sysctl.d/ubuntu.conf; sysctl -p /etc/sysctl.d/ubuntu.conf`;
/** With the default timing, the idle daemons alone take a third of an emulated processor. */
const slowTiming = `echo 'STELLWERK_AGENT_OPTIONS="--network wan --interval 10000"' > /etc/default/stellwerk-agent`;
const bootId = '/proc/sys/kernel/random/boot_id';
const install = 'DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /root/stellwerk.deb';
const curl = (url: string): string => `curl -sSf -m 60 -H 'Host: shop.apps.test' ${url}`;
const fromRouter = (file: string): string => curl(`http://127.0.0.1/${file}`);

/** The app serves its volume, and first writes there which boot of which kernel runs it. */
function writeProject(folder: string, busybox: string): void {
  const [root, image] = [join(folder, 'root'), join(folder, 'image:latest')];
  mkdirSync(join(root, 'bin'), { recursive: true });
  cpSync(busybox, join(root, 'bin', 'busybox'));
  for (const name of ['sh', 'cat', 'head', 'httpd']) symlinkSync('busybox', join(root, 'bin', name));
  const command = ['/bin/sh', '-c', `cat ${bootId} > /data/boot; exec httpd -f -p 8080 -h /data`];
  const umoci = (...words: readonly string[]): unknown => execFileSync('umoci', words);
  umoci('init', '--layout', join(folder, 'image'));
  umoci('new', '--image', image);
  umoci('insert', '--image', image, root, '/');
  umoci('config', '--image', image, '--config.env=PATH=/bin', ...command.map((word) => `--config.cmd=${word}`));
  writeFileSync(join(folder, 'stellwerk.yaml'), manifest);
}

describe.skipIf(skipped(reason === null, title, reason ?? ''))(title, { timeout: timeoutMs }, () => {
  /** It shares the kernel of this host, and has wireguard-go if that lacks the module. */
  let web1: Booted;
  let guest: Guest;
  const undo: (() => unknown)[] = [];
  const onWeb1 = (script: string): Promise<string> => web1.must(`set -e\n${script}`, { timeoutMs: guestTimeoutMs });

  async function untilGuestServes(): Promise<void> {
    const id = (await guest.must(`cat ${bootId}`)).trim();
    await web1.until(`${fromRouter('boot')} | grep ${id}`, guestTimeoutMs);
  }

  async function expectKernelTunnel(): Promise<void> {
    const [link] = JSON.parse(await guest.must('ip -json -details link show stellwerk0'));
    expect(link.linkinfo.info_kind).toBe('wireguard');
    expect(await guest.run('pgrep -a wireguard-go')).toEqual({ code: 1, output: '' });
    const sent = async (): Promise<number> => Number(await guest.must('wg show stellwerk0 transfer | cut -f 3'));
    const before = await sent();
    expect(await onWeb1(`${fromRouter('large')} | wc -c`)).toBe('1000000\n');
    expect((await sent()) - before).toBeGreaterThan(1_000_000);
  }

  async function expectClosedDoor(): Promise<void> {
    const table: DoorTable = JSON.parse(readFileSync(join(web1.root, 'run/lithos/doors.json'), 'utf8')).table;
    const port = table.doors.find(({ name }) => name === 'web')?.port;
    const atDoor = (address: string | undefined): string => curl(`http://${address}:${port}/rows`);
    expect(await onWeb1(atDoor(table.tunnel?.peers[0]?.address))).toBe('saved\n');
    // 7 is a refused connection.
    await web1.until(`${atDoor(guestAddress)}; [ $? = 7 ]`);
  }

  async function expectHealthy(): Promise<void> {
    const report = await guest.must('stellwerk doctor');
    for (const line of ['container', 'connection', 'memoryLimit', 'tunnel'])
      expect(report).toMatch(new RegExp(`^yes +${line} `, 'm'));
    expect(await guest.must('systemctl --failed --no-legend')).toBe('');
    expect(report).toMatch(/^yes +sshLogin .*has reached the agent/m);
    // The tree learns from this denial where wg may read.
    const denials = 'journalctl --boot --quiet | grep apparmor=.DENIED | grep -v /run/lithos/tunnel.conf || true';
    expect(await guest.must(denials)).toBe('');
  }

  async function expectNoProfileInContainers(): Promise<void> {
    for (const program of ['httpd', 'dnsmasq'])
      expect(await guest.must(`cat /proc/$(pgrep -o ${program})/attr/current`)).toBe(':stellwerk:unconfined\n');
    expect(await onWeb1('stellwerk exec shop/web /bin/cat /proc/self/attr/current')).toBe('unconfined\n');
    expect(await onWeb1('stellwerk exec shop/web /bin/busybox nslookup -type=a idle. 127.0.0.11')).toMatch(/^Name:/m);
    expect(await guest.must('ls /sys/kernel/security/apparmor/policy/namespaces/stellwerk/namespaces')).toBe('');
  }

  beforeAll(async () => {
    web1 = await boot();
    undo.push(web1.stop);
    const network = `guest-${process.pid}`;
    undo.push(connectMachines(network, [web1]).remove);
    guest = await bootGuest({ network, number: 2, neighbour: web1 });
    undo.push(guest.stop);
    web1.copyIn(debianPackage(), '/root/stellwerk.deb');
    await guest.copyIn(debianPackage(), '/root/stellwerk.deb');
    await Promise.all([onWeb1(install), guest.must(install)]);
    await Promise.all([onWeb1(slowTiming), guest.must(slowTiming)]);
    await guest.must(enforce, { input: profiles });
    await nameMachine(web1, 'web1', ['web1', 'guest']);
    writeProject(join(web1.root, 'srv', 'shop'), join(web1.root, 'bin', 'busybox'));
  }, timeoutMs);
  afterAll(async () => {
    for (const step of undo.reverse()) await step();
  });

  it('has only cgroup v2, and enforces the AppArmor profile of the package', async () => {
    expect(await guest.must('stat -f -c %T /sys/fs/cgroup')).toBe('cgroup2fs\n');
    expect(await guest.must('cat /sys/kernel/security/apparmor/profiles')).toContain('stellwerk-vagga');
  });

  it('joins a cluster', async () => {
    await onWeb1('stellwerk setup --domain apps.test --acme off');
    const input = await onWeb1('stellwerk hosts invite 2> /dev/null');
    await guest.must('mkdir -p /etc/verwalter/machine; echo "kernel: stock" > /etc/verwalter/machine/labels.yaml');
    expect(await guest.must('stellwerk setup --join 10.78.0.1 --no-router', { input })).toContain(
      'has joined: 2 hosts',
    );
  });

  it('runs an image with a volume and a memory limit, behind the router of the other host', async () => {
    // The emulated tree needs longer for its first rules than the agent waits for an answer.
    await web1.until('cd /srv/shop; stellwerk deploy --plan', guestTimeoutMs);
    await onWeb1('cd /srv/shop; stellwerk deploy');
    await untilGuestServes();
    await onWeb1(
      `stellwerk exec shop/web /bin/sh -c 'echo saved > /data/rows; head -c 1000000 /dev/zero > /data/large'`,
    );
    expect(await onWeb1(fromRouter('rows'))).toBe('saved\n');
    const cgroup = '/sys/fs/cgroup$(cut -d : -f 3- /proc/$(pgrep -o httpd)/cgroup)';
    expect(await guest.must(`cat "${cgroup}/memory.max"`)).toBe(`${64 * 2 ** 20}\n`);
  });

  it("answers through the kernel's WireGuard", expectKernelTunnel);

  it('refuses connections to the door at its plain address', expectClosedDoor);

  it('attaches no profile of the host to a program in a container', expectNoProfileInContainers);

  it('passes doctor, without a failed unit or a denial by AppArmor', expectHealthy);

  it('keeps the data and the tunnel across a reboot', async () => {
    const before = await guest.must(`cat ${bootId}`);
    await guest.reboot();
    expect(await guest.must(`cat ${bootId}`)).not.toBe(before);
    await untilGuestServes();
    expect(await onWeb1(fromRouter('rows'))).toBe('saved\n');
    await expectKernelTunnel();
    await expectClosedDoor();
    await expectNoProfileInContainers();
    await expectHealthy();
  });

  it('does attach the profile to the same program if the host starts it', async () => {
    const inside = 'nsenter --target $(pgrep -o httpd) --mount --root --wd /bin/cat /data/rows';
    expect((await guest.run(inside)).output).toContain('Permission denied');
    await guest.until('journalctl --boot --quiet | grep "apparmor=.DENIED.*profile=.busybox"');
  });
});
