import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { cachesFolder, diskFile, diskFolder, stateFolder } from '../../src/features/builder/model/places.ts';
import { connectionLimits } from '../../src/features/builder/service/limits.ts';
import { addresses, type BuilderHost, bootBuilderHost } from '../support/builder-host.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { cannotBoot } from './booted.ts';
import { repository } from './place.ts';

const reason = cannotBoot() ?? missingPrograms('ip', 'nft');
const timeoutMs = 300_000;

describe.skipIf(skipped(reason === null, 'limits of builds', reason ?? ''))('a build', { timeout: timeoutMs }, () => {
  let fixture: BuilderHost;
  const on = (script: string): Promise<string> => fixture.host.must(`set -e\n${script}`, { timeoutMs });
  const curl = `curl -sS -m 10 -H 'Host: shop.apps.test' http://${addresses.host.private}`;
  const instances = 'pgrep -f "^[^ ]*httpd -f -p 8080"';
  const idle =
    '! systemctl list-units --plain --no-legend "stellwerk-builder@*" | grep . && ! pgrep -u stellwerk-builder';

  /** The last step fails, so nothing is deployed. */
  async function failure(app: string, script: string, options = ''): Promise<string> {
    const { code, output } = await fixture.build(app, `RUN ${script}; exit 1`, options);
    expect(code, output).not.toBe(0);
    return output;
  }

  /** Calls `look` while a step waits. `inside` runs a script with the view and the capabilities of the task's program. */
  async function during(
    look: (inside: (script: string) => Promise<string>, pid: string) => Promise<void>,
  ): Promise<string> {
    const ended = failure('shop', 'sleep 601', '--stage preview');
    await fixture.host.until('pgrep -f "^sleep 601"', timeoutMs);
    const pid = (await on('pgrep -o -f "[s]tellwerk.js _task deploy"')).trim();
    const bounds = `$(setpriv --list-caps | while read -r name; do
      [ $((0x$(sed -n 's/^CapBnd:\\s*//p' /proc/${pid}/status) >> \${bit:=0} & 1)) = 0 ] || printf ',+%s' $name; bit=$((bit + 1)); done)`;
    const enter = `nsenter --target ${pid} --all --root --wd setpriv --bounding-set=-all${bounds} sh`;
    try {
      await look(async (input) => (await fixture.host.run(enter, { input })).output, pid);
    } finally {
      await fixture.host.run('kill $(pgrep -f "^sleep 601")');
    }
    return ended;
  }

  beforeAll(async () => {
    fixture = await bootBuilderHost();
  }, timeoutMs);
  afterAll(() => fixture?.stop(), timeoutMs);

  const step = story();

  step('creates the disk, runs as several users, and leaves no process', async () => {
    await on(`test ! -e ${stateFolder}; stellwerk doctor | grep '^yes *builder'; test ! -e ${diskFile}
      stellwerk builder enable --disk 512Mi`);
    const lines = `RUN mkdir /data && chown 1000:2000 /data && { sleep 602 & }
USER 1000:2000
RUN touch /data/own && [ $(stat -c %u:%g /data/own) = 1000:2000 ]`;
    expect(await fixture.build('shop', lines)).toMatchObject({ code: 0 });
    expect(await on(curl)).toBe('shop\n');
    await fixture.host.until(`${idle} && ! pgrep -f "^sleep 602"`);
    expect(await on(`ls ${cachesFolder}`)).toBe('repository.shop\nworkspace.shop\n');
    expect(await on('stellwerk hosts disk web1')).toContain('caches of the builder');
  });

  step('runs a real task for doctor, which keeps the disk and its caches', async () => {
    const dropIn = '/run/systemd/system/stellwerk-builder@.service.d';
    await on(`mkdir ${dropIn}; printf '[Service]\\nSystemCallFilter=~pivot_root\\n' > ${dropIn}/broken.conf
      systemctl daemon-reload`);
    await on(`printf '#!/bin/sh\\necho restic 0.12.1\\n' | install /dev/stdin /usr/local/bin/restic`);
    const broken = await on(`stellwerk doctor || true; rm -r ${dropIn} /usr/local/bin/restic; systemctl daemon-reload`);
    expect(broken).toMatch(/^no +backups .*has version 0\.12\.1/m);
    expect(broken).toMatch(/^no +builder +this host cannot build: .*pivot_root/m);
    expect(await on('stellwerk doctor')).toMatch(/^yes +builder /m);
    await fixture.host.until(idle);
    expect(await on(`ls ${cachesFolder}; stat -c %s ${diskFile}`)).toBe(
      `repository.shop\nworkspace.shop\n${512 * 2 ** 20}\n`,
    );
  });

  step(
    'sees nothing of the host or of other apps, and cannot change the repository, its limits or its filter',
    async () => {
      await on(
        `echo production > ${cachesFolder}/workspace.shop/files/of-production; echo private > /usr/local/of-host`,
      );
      await during(async (inside, pid) => {
        expect(await on(`ps -o user:20= -C stellwerk-build,slirp4netns -p ${pid} | sort -u`)).toBe(
          'stellwerk-builder\n',
        );
        expect(await on(`cat /proc/${pid}/oom_score_adj`)).toBe('1000\n');
        expect(
          await on(
            'cd /sys/fs/cgroup; cat cpu/stellwerk_builder.slice/cpu.shares || cat stellwerk_builder.slice/cpu.weight',
          ),
        ).toMatch(/^102?$/m);
        expect(
          await on(`grep -E '^(0:|[0-9]+:cpu[:,])' /proc/${pid}/cgroup | grep -cv stellwerk_builder.slice || true`),
        ).toBe('0\n');
        const names =
          '-name "of-*" -o -name "*.key" -o -type d -name verwalter -o -name lithos.scope -o -name "*.sock"';
        expect(await inside(`find / -path /proc -prune -o '(' ${names} ')' -print; ls /var /run`)).toBe(
          '/run:\nsecrets\n\n/var:\ntmp\n',
        );
        expect(await inside('grep @ /proc/net/unix; ps -e -o comm= | grep -E "systemd|nginx|httpd|agent"')).toBe('');
        const attempts = [
          'touch /repository/x',
          'mount -o remount,bind,rw /repository',
          'unshare -Urm mount -o remount,bind,rw /repository',
          'unshare -Urm umount /usr/local',
          'touch /usr/x',
          'echo 9999999999 > $(ls /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.memsw.limit_in_bytes)',
          'ip link set tap0 down',
          'cat /proc/1/mem',
        ];
        const script = attempts.map((each) => `if (${each}) > /dev/null 2>&1; then echo '${each}'; fi`).join('\n');
        expect(await inside(`${script}\nunshare -Urm touch /work/x && echo done`)).toBe('done\n');

        // No packet goes to a metadata service, so its rule is only read.
        const net = `--net=${fixture.host.root}/proc/${pid}/ns/net`;
        const rules = execFileSync('nsenter', [net, 'nft', 'list', 'ruleset'], { encoding: 'utf8' });
        expect(rules).toContain('ip daddr 169.254.0.0/16 goto refuse');
        expect(rules).toContain('ip daddr 168.63.129.16 goto refuse');
      });
    },
  );

  step('builds a vagga.yaml, which needs further namespaces', async () => {
    const project = `containers:
  app:
    setup:
    - !Tar { url: ./root.tar }
    - !Sh 'mkdir /www && echo vagga > /www/index.html && chown 5:5 /www && test -d /proc/self'
commands:
  run: !Command { container: app, run: [/bin/httpd, -f, -p, '8080', -h, /www] }
`;
    await fixture.host.must(
      `set -e; mkdir -p /srv/old /tmp/root/bin; cd /srv/old; cat > vagga.yaml
      cp /usr/bin/busybox /tmp/root/bin; chroot /tmp/root /bin/busybox --install -s /bin; tar -C /tmp/root -cf root.tar .
      printf 'memory: 64Mi\\nport: 8080\\nupdate: { watch: 1s }\\n' > stellwerk.yaml; stellwerk deploy --builder cluster`,
      { input: project, timeoutMs },
    );
    expect(await on(curl.replace('shop', 'old'))).toBe('vagga\n');
    await on('stellwerk apps remove old --yes');
    await fixture.host.until(`[ $(${instances} | wc -l) = 1 ]`, 60_000);
  });

  step('reaches the internet, but neither the host, an app nor a private network', async () => {
    const { host, outside } = addresses;
    const server =
      'mkdir -p /srv/www; echo here > /srv/www/index.html; systemd-run busybox httpd -f -p 8000 -h /srv/www';
    for (const machine of [fixture.host, fixture.outside]) await machine.must(server);
    // Like the stub of systemd-resolved, it answers only on the loopback of the host.
    await on(`systemd-run dnsmasq -k -z -R -a 127.0.0.53 --host-record=files.test,${outside.public}
      rm -f /etc/resolv.conf; echo nameserver 127.0.0.53 > /etc/resolv.conf`);
    const app = await on(`nsenter --net --target $(${instances}) ip -o -4 address show scope global`);
    const targets = [
      ...['files.test', outside.public, outside.private, host.private, host.public].map((each) => `${each}:8000`),
      // The gateway of slirp4netns and its resolver stand for the loopback of the host.
      ...['198.19.255.2:8000', '198.19.255.3:8000', `${host.private}:80`, `${/inet ([\d.]+)/.exec(app)?.[1]}:8080`],
    ];
    const reached = async (): Promise<readonly string[]> => {
      const script = `for to in ${targets.join(' ')}; do echo "=$to $(timeout 20 wget -qO- http://$to 2>&1)"; done`;
      const lines = (await failure('probe', script)).match(/=\S+:\d+ .*/g) ?? [];
      const answers = [...new Set(lines)].filter((line) => !line.includes('Connection refused'));
      return answers.map((line) => line.slice(1));
    };
    const internet = ['files.test:8000 here', `${outside.public}:8000 here`];
    expect(await reached()).toEqual(internet);
    await on('stellwerk builder enable --reach 10.0.0.0/8');
    expect(await reached()).toEqual([...internet, `${outside.private}:8000 here`]);
  });

  step('opens a limited number of connections, and its further ones wait', async () => {
    await during(async (inside) => {
      const { burst, perSecond, open } = connectionLimits(Number(await on('sysctl -n net.netfilter.nf_conntrack_max')));
      expect(await on('cat /proc/$(pgrep -x slirp4netns)/limits')).toMatch(RegExp(`open files +${open} +${open} `));
      // Nothing listens at that port, so a refusal shows that the attempt has arrived.
      const script = `const codes = new Set();
        for (let left = ${burst + 4 * perSecond}; left > 0; left--)
          net.connect(8001, "${addresses.outside.public}").on("error", ({ code }) => codes.add(code));
        process.on("exit", () => console.log(...codes))`;
      const repeated = `awk '/^Tcp: [0-9]/ { print $13 }' /proc/net/snmp`;
      const [codes, count] = (await inside(`/usr/lib/stellwerk/bin/node -e '${script}'; ${repeated}`)).split('\n');
      expect(codes).toBe('ECONNREFUSED');
      expect(Number(count)).toBeGreaterThan(0);
    });
  });

  step('an app keeps serving while builds take all that they can get, and each limit is named', async () => {
    const before = await on(instances);
    await on(`systemd-run --unit visitor sh -c "while sleep 0.1; do ${curl} >> /run/answers 2>&1; done"`);
    await on('stellwerk builder enable --memory 400Mi');
    // The step ignores the death of its process.
    expect(await failure('hog', 'tail /dev/zero; sleep 600')).toMatch(/limit of 400 MiB.*--memory 1Gi/);
    expect(await failure('hog', 'yes $(seq -s , 100)')).toContain('has printed more than 256 MiB');
    expect(await failure('hog', 'cat /dev/zero > /big')).toMatch(/limit of 512 MiB.*--disk 1Gi/);
    await on('stellwerk builder enable --memory 2Gi');
    expect(await failure('hog', '(while :; do sleep 600 & done)')).toContain('limit of 4096 processes');
    await on('stellwerk builder enable --time 15s');
    const spin = 'for n in 1 2 3 4 5 6 7 8; do (while :; do :; done) & done; wait';
    expect(await failure('hog', spin)).toMatch(/time limit of 15 s.*--time 1h/);
    await on('stellwerk builder enable --time 1h; systemctl stop visitor');
    expect(await on('sort -u /run/answers')).toBe('shop\n');
    expect(await on(instances)).toBe(before);
    await fixture.host.until(idle);
  });

  step('evicts the cache of another app when it needs the room, and returns the space of old ones', async () => {
    const fill = (app: string, size: number): string =>
      `mkdir -p ${app}/files; head -c ${size}M /dev/zero > ${app}/files/big; chown -R stellwerk-builder: ${app}`;
    await on(`cd ${cachesFolder}; ${fill('workspace.first', 200)}; ${fill('workspace.second', 20)}
      touch -d '2 days ago' workspace.first; sync -f .`);
    expect(await failure('hog', 'head -c 150m /dev/zero > /big && sleep 2 && echo written=$((1 + 1))')).toContain(
      'written=2',
    );
    expect(await on(`ls ${cachesFolder}`)).toMatch(/^(?!.*first).*second/s);
    await on(`touch -d '15 days ago' ${cachesFolder}/workspace.second; systemctl restart stellwerk-agent`);
    await fixture.host.until(
      `! ls ${cachesFolder} | grep -E 'second|gone' && sync -f ${diskFolder} && [ $(du -m ${diskFile} | cut -f 1) -lt 100 ]`,
    );
    await fixture.host.until('stellwerk builder | grep "web1 *idle"', timeoutMs);
  });

  step('ends at the limit of the disk if a cache cannot be deleted', async () => {
    // The builder has no rights over the files of the host's root.
    const stuck = `${cachesFolder}/gone.stuck`;
    await on(`rm -rf ${cachesFolder}/workspace.hog; mkdir ${stuck}; fallocate -l 440M ${stuck}/big`);
    expect(await failure('hog', 'sleep 600')).toContain('limit of 512 MiB');
    await fixture.host.until(idle);
    await on(`rm -r ${stuck}`);
  });

  step('fails clearly if its service is killed, and replaces a damaged disk', async () => {
    const output = await during(async () => void (await on('kill -KILL $(pgrep -x stellwerk-build)')));
    expect(output).toContain('the builder of web1 has ended unexpectedly');
    await fixture.host.until(idle);
    await on(`umount ${diskFolder}; dd if=/dev/urandom of=${diskFile} bs=1M count=1 conv=notrunc`);
    expect(await fixture.build('shop', 'RUN true')).toMatchObject({ code: 0 });
  });

  step('forgets a removed app', async () => {
    await on(`test -d ${cachesFolder}/workspace.shop; stellwerk apps remove shop --yes`);
    await fixture.host.until(`! ls ${cachesFolder} | grep -E 'shop$|gone'`, 60_000);
  });

  step('is not given to a host that lacks a device', async () => {
    await on('mv /dev/net/tun /dev/net/away');
    const { output } = await fixture.host.run('stellwerk builder');
    await on('mv /dev/net/away /dev/net/tun');
    expect(output).toMatch(/web1 .*modprobe tun/);
  });

  step('keeps its disk at an upgrade', async () => {
    const input = readFileSync(join(repository, 'packaging/debian/prerm'), 'utf8');
    await fixture.host.must('sh -s upgrade 90.0.0-1', { input });
    await on(`mountpoint ${diskFolder}`);
  });

  step('ends before the disk of the host is full, and its caches give way to other files', async () => {
    await fixture.host.until(idle);
    await on(
      `umount ${diskFolder}; mount -t tmpfs -o size=1200M small ${stateFolder}; stellwerk builder enable --disk 4Gi`,
    );
    expect(await failure('hog', 'while head -c 20m /dev/zero >> /big; do sleep 0.05; done')).toContain(
      'the disk of web1 is nearly full',
    );
    await fixture.host.until(`${idle} && [ $(du -m ${diskFile} | cut -f 1) -lt 150 ]`);
    await on(`fallocate -l 600M ${stateFolder}/other`);
    await fixture.host.until(`! test -e ${diskFile}`, 120_000);
    expect((await fixture.host.run('stellwerk builder')).output).toMatch(/web1 .*disk is nearly full/);
  });
});
