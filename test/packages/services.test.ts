import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { type Booted, boot, cannotBoot, debianRoot, repository } from './booted.ts';
import { copyVersion, imageScript } from './installed.ts';
import { debianPackage } from './place.ts';

const reason = cannotBoot();
/** STELLWERK_SUITE=trixie runs the tests on another Debian. */
const suite = process.env.STELLWERK_SUITE === 'trixie' ? 'trixie' : 'bookworm';
const page = 'http://127.0.0.1:8379/';
const service = 'http://127.0.0.1:8080/sleep.yaml';

const services = {
  sleep: 'executable: /bin/sleep\narguments: [100000]',
  http: 'executable: /bin/busybox\narguments: [httpd, -f, -p, "127.0.0.1:8080", -h, /config]',
};

/**
 * Sends requests to both addresses over new connections until /tmp/enough exists, then prints the failures. Creates
 * /tmp/busy0 or /tmp/busy1 after each 25 requests to an address.
 */
const load = `
const { existsSync, writeFileSync } = require('node:fs');
const { get } = require('node:http');
const ask = (url) => new Promise((resolve) => {
  const asked = get(url, { agent: false, timeout: 30000 }, (reply) => {
    reply.resume();
    reply.on('end', () => resolve(reply.statusCode === 200 ? '' : 'status ' + reply.statusCode));
    reply.on('error', (error) => resolve(error.message));
  });
  asked.on('timeout', () => asked.destroy(new Error('no answer for 30 s')));
  asked.on('error', (error) => resolve(error.message));
});
const run = async (url, index) => {
  let asked = 0, longest = 0;
  const lost = [];
  while (!existsSync('/tmp/enough')) {
    const start = Date.now();
    const problem = await ask(url);
    longest = Math.max(longest, Date.now() - start);
    if (++asked % 25 === 0) writeFileSync('/tmp/busy' + index, '');
    if (problem !== '') lost.push(problem);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  return { asked, longest, lost };
};
Promise.all(process.argv.slice(2).map(run)).then((all) => console.log(JSON.stringify(all)));
`;

describe.skipIf(skipped(reason === null, 'services', reason ?? ''))('the installed package', () => {
  let machine: Booted;

  /** The host pids of all programs in containers, as one text. */
  const containers = async (): Promise<string> =>
    (await machine.run('pidof sleep busybox | tr " " "\\n" | sort -n | tr "\\n" " "')).output;
  const want = (text: string): Promise<string> =>
    machine.must(`printf '%s\\n' '${text}' > /etc/lithos/processes/app.yaml && systemctl reload lithos-tree`);

  beforeAll(async () => {
    machine = await boot({ root: debianRoot(suite) });
    machine.copyIn(debianPackage(), '/root/stellwerk.deb');
    await machine.must('dpkg -i /root/stellwerk.deb', { timeoutMs: 120_000 });
  });
  afterAll(async () => {
    await machine?.stop();
  });

  const step = story();

  step('is a working host without any configuration', async () => {
    await machine.until(`curl -sf ${page} | grep -qi '<!doctype html>'`);
    expect(await machine.must('lithos ps --no-color')).toContain('nothing runs');
    expect((await machine.run('systemctl is-enabled lithos-tree stellwerk-agent cantal-agent')).output).toBe(
      'enabled\nenabled\ndisabled\n',
    );
    expect(
      await machine.must('stat -c "%U:%G %a" /etc/lithos/processes /etc/lithos/sandboxes /var/lib/verwalter'),
    ).toBe('root:stellwerk 775\nroot:root 755\nstellwerk:stellwerk 750\n');
    // The agent can read the tree's exported metrics in spite of its unit's restrictions.
    await machine.until(`curl -sf 'http://127.0.0.1:8379/v1/metrics?pattern=^containers' | grep -q lithos`);
  });

  step('keeps containers running whatever happens to the tree', async () => {
    await machine.must(imageScript(services));
    await want('sleep: { image: one, config: /config/sleep.yaml, instances: 2 }');
    await machine.until('[ $(pidof sleep | wc -w) = 2 ]');
    const before = await containers();
    for (const [what, command] of [
      ['SIGKILL', 'systemctl kill --signal=KILL --kill-whom=main lithos-tree; sleep 2'],
      ['restart', 'systemctl restart lithos-tree'],
      ['restart while it starts', 'systemctl restart --no-block lithos-tree; sleep 0.3; systemctl restart lithos-tree'],
      ['reload', 'systemctl reload lithos-tree; sleep 1'],
      ['stop', 'systemctl stop lithos-tree; sleep 0.3; systemctl start lithos-tree'],
    ] as const) {
      await machine.must(command);
      await machine.until('systemctl is-active lithos-tree && lithos ps --no-color | grep -c adopted | grep -q 2');
      expect(await containers(), what).toBe(before);
    }
  });

  step('has the cgroups of containers in a delegated scope, and starts it again after it was stopped', async () => {
    const inScope = `[ $(for pid in $(pidof sleep); do grep -m1 /system.slice/lithos.scope/app: /proc/$pid/cgroup; done | wc -l) = 2 ]`;
    await machine.must(`systemctl daemon-reload; ${inScope}`);
    const unit = await machine.must('systemctl show lithos.scope --property=Delegate,Before,MemoryLow');
    expect(unit).toMatch(/^MemoryLow=[1-9]/m);
    expect(unit).toMatch(/^Delegate=yes$/m);
    expect(unit).toMatch(/^Before=.*lithos-tree\.service/m);
    await machine.until(`curl -sf ${page}metrics | grep -qF 'cgroup="system.lithos.app:sleep.0"'`);
    await machine.must('systemctl stop lithos.scope');
    await machine.until('[ $(pidof sleep | wc -w) = 2 ]');
    // A container that started while the scope was stopping is outside of it until its next start.
    await machine.must('kill -KILL $(pidof sleep)');
    await machine.until(`${inScope} && systemctl is-active lithos.scope`, 60_000);
    expect(await machine.must('find /sys/fs/cgroup -path "*/system.slice/lithos.slice"')).toBe('');
  });

  step('also keeps them running under an ordinary unit written by the operator', async () => {
    const unit = '[Service]\\nExecStart=/usr/bin/stellwerk lithos tree\\nRestart=always\\n';
    const before = await containers();
    await machine.must(`systemctl stop lithos-tree; printf '${unit}' > /etc/systemd/system/own.service
      systemctl daemon-reload; systemctl start own`);
    await machine.until('lithos ps --no-color | grep -q adopted');
    await want('sleep: { image: one, config: /config/sleep.yaml, instances: 3 }').catch(() => {});
    await machine.must('systemctl kill --signal=HUP --kill-whom=main own');
    await machine.until('[ $(pidof sleep | wc -w) = 3 ]');
    const three = await containers();
    await machine.must('systemctl kill --signal=KILL --kill-whom=main own');
    await machine.until('lithos ps --no-color | grep -c adopted | grep -q 3');
    expect(await containers()).toBe(three);
    expect(three.split(' ')).toEqual(expect.arrayContaining(before.trim().split(' ')));
    await machine.must(
      'systemctl kill --signal=USR2 --kill-whom=main own; systemctl stop own; rm /etc/systemd/system/own.service',
    );
    await machine.must('systemctl daemon-reload; systemctl start lithos-tree');
  });

  step('renders: gives lithos its configs, writes files, runs programs as root where sudoers allows it', async () => {
    machine.copyIn(join(repository, 'test', 'packages', 'verwalter'), '/etc/verwalter');
    await machine.must(
      `echo 'stellwerk ALL=(root) NOPASSWD: /usr/bin/id -u, /usr/bin/touch' > /etc/sudoers.d/stellwerk`,
    );
    await machine.until('[ -e /srv/made-by-root ] && grep -q "^rendered" /var/log/verwalter/app/latest', 60_000);
    expect(await machine.must('stat -c %U /srv/made-by-root /tmp/copied')).toBe('root\nstellwerk\n');
    expect(await machine.must('cat /var/log/verwalter/app/latest')).toMatch(
      /sudo -n \/usr\/bin\/id -u\n(?: {2}sudo: .*\n)* {2}0\n/,
    );
    await machine.until('[ $(pidof sleep | wc -w) = 1 ] && pidof busybox');
  });

  step('is upgraded under load without a lost request or a restarted container', async () => {
    await machine.until(`curl -sf ${service}`);
    const before = await containers();
    const file = copyVersion(machine, '/root', '90.0.0');
    await machine.must('cat > /tmp/load.cjs', { input: load });
    const requests = machine.must(`/usr/lib/stellwerk/bin/node /tmp/load.cjs ${service} ${page}v1`, {
      timeoutMs: 200_000,
    });
    const isBusy = 'rm -f /tmp/busy?; until [ -e /tmp/busy0 ] && [ -e /tmp/busy1 ]; do sleep 0.1; done';
    await machine.must(isBusy);
    await machine.must(`dpkg -i ${file}`, { timeoutMs: 120_000 });
    await machine.until(`lithos ps --no-color | grep -q 'stellwerk'`);
    await machine.must(`${isBusy}; touch /tmp/enough`);
    const results = JSON.parse(await requests);
    process.stdout.write(`upgrade: ${JSON.stringify(results)}\n`);
    for (const { asked, lost } of results) {
      expect(lost).toEqual([]);
      expect(asked).toBeGreaterThan(20);
    }
    expect(await containers()).toBe(before);
  });

  step('survives an upgrade that is killed or finds the disk full, and completes it when it is repeated', async () => {
    const before = await containers();
    const file = copyVersion(machine, '/root', '91.0.0');
    await machine.run(`dpkg -i ${file} &
      until [ -e /usr/lib/stellwerk/bin/node.dpkg-new ] || ! kill -0 $!; do :; done; kill -KILL $!; wait`);
    expect(await containers()).toBe(before);
    // The program's folder is on a separate disk without space for a second copy.
    await machine.must(`cp -a /usr/lib/stellwerk /tmp/copy; find /tmp/copy -name '*.dpkg-*' -delete
      size=$(du -sk /tmp/copy | cut -f1); mount -t tmpfs -o size=$((size + 20000))k small /usr/lib/stellwerk
      cp -a /tmp/copy/. /usr/lib/stellwerk/`);
    const full = await machine.run(`dpkg -i ${file}`, { timeoutMs: 120_000 });
    expect(full.output).toContain('No space left on device');
    expect(full.code).not.toBe(0);
    expect(await containers()).toBe(before);
    await machine.must('mount -o remount,size=2g /usr/lib/stellwerk');
    await machine.must(`dpkg -i ${file}`, { timeoutMs: 120_000 });
    expect(await machine.must('dpkg -s stellwerk')).toMatch(/^Status: install ok installed$/m);
    expect(await machine.must('dpkg -s stellwerk')).toMatch(/^Version: 91\.0\.0-1$/m);
    await machine.until(`curl -sf ${page}v1`);
    expect(await containers()).toBe(before);
  });

  step('logs each error once in the journal, and recovers after the repair', async () => {
    const before = await containers();
    // An error in the master config.
    await machine.must(`echo 'runtime-dri: /run/x' > /etc/lithos/master.yaml`);
    await machine.run('systemctl restart lithos-tree');
    await machine.until('systemctl is-failed lithos-tree && journalctl -u lithos-tree | grep runtime-dri');
    const status = (await machine.run('systemctl status --no-pager lithos-tree')).output;
    expect(status).toMatch(/master\.yaml:1:1: runtime-dri: .*runtime-dir/);
    expect(status).toContain('status=78');
    expect(await containers()).toBe(before);
    await machine.must(`: > /etc/lithos/master.yaml; systemctl start lithos-tree`);
    await machine.until('lithos ps --no-color | grep -q adopted');
    expect(await containers()).toBe(before);

    // With a full disk, the service is restarted until there is space.
    await machine.must(`systemctl stop lithos-tree; rm -r /var/log/lithos; mkdir /var/log/lithos
      mount -t tmpfs -o size=4k,nr_inodes=1 full /var/log/lithos`);
    await machine.run('systemctl start lithos-tree');
    await machine.until(`journalctl -u lithos-tree | grep -q 'Fatal error: /var/log/lithos/.*: the disk is full'`);
    expect(await containers()).toBe(before);
    await machine.must('umount /var/log/lithos');
    await machine.until('lithos ps --no-color | grep -q adopted');
    expect(await containers()).toBe(before);

    // If another program uses the port, the service is restarted until it is free.
    await machine.must('systemctl stop stellwerk-agent; systemd-run --unit=other busybox httpd -f -p 127.0.0.1:8379');
    await machine.until(`curl -s ${page}`);
    await machine.run('systemctl start stellwerk-agent');
    await machine.until(
      `journalctl -u stellwerk-agent | grep -q 'cannot listen on 127.0.0.1:8379: another program has it'`,
    );
    await machine.must('systemctl stop other');
    await machine.until(`curl -sf ${page}v1`);

    // An error in the agent's options.
    await machine.must(`echo 'prot: 8379' > /etc/verwalter/verwalter.yaml`);
    await machine.run('systemctl restart stellwerk-agent');
    await machine.until('systemctl is-failed stellwerk-agent && journalctl -u stellwerk-agent | grep :1:1:.prot');
    expect((await machine.run('systemctl status --no-pager stellwerk-agent')).output).toMatch(
      /verwalter\.yaml:1:1: prot: .*port/,
    );
    await machine.must('rm /etc/verwalter/verwalter.yaml; systemctl start stellwerk-agent');
    await machine.until(`curl -sf ${page}v1`);
  });

  step(
    'stops containers when it is removed, starts after a new installation, and leaves nothing after a purge',
    async () => {
      expect(await containers()).not.toBe('');
      // This also applies to containers of a tree that is not running.
      await machine.must('systemctl stop lithos-tree; umount /usr/lib/stellwerk || true');
      await machine.must('dpkg -r stellwerk', { timeoutMs: 120_000 });
      expect(await containers()).toBe('');
      expect((await machine.run('systemctl is-active lithos.scope')).output).toBe('inactive\n');
      await machine.must('rm /etc/lithos/sandboxes/app.yaml; dpkg -i /root/stellwerk.deb', { timeoutMs: 120_000 });
      await machine.must('systemctl is-active lithos-tree && systemctl is-active stellwerk-agent');
      await machine.must('dpkg -r stellwerk; rm -r /etc/verwalter; dpkg -P stellwerk', { timeoutMs: 120_000 });
      const left = 'ls -d /etc/lithos /etc/verwalter /var/lib/verwalter /var/log/verwalter /var/log/lithos 2>/dev/null';
      expect((await machine.run(left)).output).toBe('');
      expect((await machine.run('systemctl list-unit-files | grep -E "lithos|stellwerk|cantal"')).output).toBe('');
    },
  );
});

const noAnalyzer = missingPrograms('systemd-analyze');

describe.skipIf(skipped(noAnalyzer === null, 'the exposure of units', noAnalyzer ?? ''))('units', () => {
  it.each(['stellwerk-agent', 'cantal-agent'])('%s has a systemd-analyze exposure of at most 3.0', (name) => {
    const unit = join(repository, 'packaging', 'systemd', `${name}.service`);
    const words = ['security', '--offline=yes', '--threshold=30', '--no-pager', unit];
    expect(() => execFileSync('systemd-analyze', words, { stdio: 'pipe' })).not.toThrow();
  });
});
