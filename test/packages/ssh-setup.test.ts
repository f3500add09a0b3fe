// The tutorial's test covers one host with a login as root. This file has the rest of `setup HOST…`, `upgrade`, `hosts reboot` and
// `keys replace`.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { faultsOf } from '../../src/cli/install/health.ts';
import { readStatus } from '../../src/cli/install/status.ts';
import { writeSample } from '../support/sample.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { untilPasses } from '../support/until.ts';
import { type Booted, cannotBoot } from './booted.ts';
import { expectPoolAndTunnel, patchVersion } from './installed.ts';
import { blocksOf } from './manual.ts';
import { ownVersion } from './place.ts';
import { commandTimeoutMs, moveNginxToRepository, type SshHosts, sshHosts, sudoPassword } from './ssh-hosts.ts';

const [newer, faulty] = [patchVersion(90), patchVersion(91)];

const reason = cannotBoot() ?? missingPrograms('ip');

describe.skipIf(skipped(reason === null, 'the setup through ssh', reason ?? ''))(
  'an ordinary user without addons',
  { timeout: 2 * commandTimeoutMs },
  () => {
    let lab: SshHosts;
    const web = (number: number): Booted => lab.hosts[number - 1]!;
    const setup = 'stellwerk setup --domain apps.test --acme off --https 8443 root@web1 ops@web2';
    const agentPids = (...numbers: readonly number[]): Promise<readonly string[]> =>
      Promise.all(numbers.map((number) => web(number).must('systemctl show --property MainPID stellwerk-agent')));

    async function ends(code: number, script: string, input = ''): Promise<string> {
      const said = await lab.run(script, input);
      expect(said.code, said.output).toBe(code);
      return said.output;
    }

    /** Runs the blocks of SECURITY.md for this case in anna's project. Returns the last output. */
    async function follow(name: string, start = 0, end?: number): Promise<string> {
      const blocks = blocksOf('SECURITY.md').filter(({ onlyIf }) => onlyIf === name);
      expect(blocks.length).toBeGreaterThan(start);
      let output = '';
      for (const { script, waits } of blocks.slice(start, end)) {
        const run = async () => {
          output = await ends(0, `set -e; cd site\n${script}`);
        };
        await (waits ? untilPasses(run, { limitMs: commandTimeoutMs, spares: true }) : run());
      }
      return output;
    }

    /** Warnings do not count, because a busy machine or its disk can cause them. */
    async function expectNoErrors(count = 3): Promise<void> {
      for (const [index, host] of lab.hosts.slice(0, count).entries()) {
        const { output } = await host.run('stellwerk status --json');
        const faults = faultsOf(`web${index + 1}`, readStatus(output) ?? output);
        expect(faults.flatMap(({ isWarning, text }) => (isWarning ? [] : text)).join('\n')).toBe('');
      }
    }

    beforeAll(async () => {
      lab = await sshHosts(3);
      await web(2).must(moveNginxToRepository, { timeoutMs: commandTimeoutMs });
      // Setup then looks for it in the lists of apt.
      for (const number of [2, 3]) await web(number).must('dpkg --purge restic');
    }, commandTimeoutMs);
    afterAll(() => lab?.stop(), commandTimeoutMs);

    const step = story();

    step('changes no host if one of them cannot be used', async () => {
      const output = await ends(3, `${setup} ssh://root@web1:23`);
      expect(output).toMatch(/nothing was changed.*ops@web2: sudo needs a password.*web1:23: ssh has ended/s);
      await web(1).must('[ ! -e /usr/bin/stellwerk ]');
    });

    step('forms a cluster with root and sudo, and may then use it with the key that has logged in', async () => {
      const output = await ends(0, setup, `${sudoPassword}\n`);
      expect(output).toContain('web2: warning: restic cannot be installed');
      expect(output).toContain('web2: web2 runs apps, and answers on ports 80 and 8443.');
      expect(output).not.toContain('--join');
      expect(output).toMatch(/The cluster has 2 hosts: web1, web2.*as default.*\n {2}stellwerk deploy\n$/s);
      expect(await ends(0, 'stellwerk users --to ssh://deploy@web2')).toMatch(/^anna +since .* admin$/m);
    });

    step('masks only the nginx that it has installed', async () => {
      const states = await Promise.all([1, 2].map((number) => web(number).run('systemctl is-enabled nginx')));
      expect(states.map(({ output }) => output.trim())).toEqual(['disabled', 'masked']);
    });

    describe('then', () => {
      const all = 'root@web1 root@web2 root@web3';
      const upgrade = 'stellwerk hosts upgrade --watch 3s';
      let release = '';
      const versions = async (): Promise<readonly string[]> =>
        Promise.all(lab.hosts.map(async (host) => (await host.must('stellwerk --version')).slice(10).trim()));

      step('keeps that nginx stopped when its package is upgraded', async () => {
        await web(2).must('apt-get install --yes --reinstall nginx nginx-common && ! systemctl is-active nginx');
      });

      step('changes nothing when it is repeated, and refuses a wrong password', async () => {
        const before = await agentPids(1, 2);
        expect(await ends(1, setup, 'wrong\n')).toContain('sudo does not accept the password');
        const output = await ends(0, setup, `${sudoPassword}\n`);
        expect(output.match(/Nothing had to be changed/g)).toHaveLength(2);
        expect(output).toContain('is allowed already, as anna');
        expect(await agentPids(1, 2)).toEqual(before);
      });

      step('waits for another package manager, and completes a host whose setup has failed', async () => {
        const holder =
          'apt-get update -o APT::Update::Pre-Invoke::="touch /run/held; until [ -e /run/free ]; do sleep 0.1; done"';
        await web(3).must(`systemd-run ${holder}`);
        await web(3).until('[ -e /run/held ]');
        const failing = ends(4, 'stellwerk setup --pool-device /dev/none root@web3 > log 2>&1');
        await lab.laptop.until('grep "waiting for another package manager" /home/anna/log');
        await web(3).must('touch /run/free');
        await failing;
        expect(await ends(1, `stellwerk setup ${all}`)).toContain('root@web3 is in another cluster than root@web1');
      });

      step('adds a host without restarting the members', async () => {
        await web(3).must('systemctl stop stellwerk-agent; rm -r /etc/verwalter/* /var/lib/verwalter/*');
        const before = await agentPids(1, 2);
        const output = await ends(0, 'stellwerk setup root@web3 root@web2');
        expect(output).toContain('web3: web3 runs apps, and answers on ports 80 and 8443.');
        expect(output).toContain('The cluster has 3 hosts');
        expect(await agentPids(1, 2)).toEqual(before);
        for (const host of lab.hosts) await expectPoolAndTunnel(host, 2);
      });

      step('refuses a release in which a byte has changed', async () => {
        lab.addVersion(newer);
        release = await lab.publish(newer);
        const change = (byte: string) =>
          lab.laptop.must(`printf '${byte}' | dd of="$(ls /home/anna/${newer}/*.deb)" conv=notrunc`);
        await change('?');
        expect(await ends(1, `${upgrade} ${release} ${all}`)).toContain('is incomplete or was changed');
        expect(await versions()).toEqual([ownVersion, ownVersion, ownVersion]);
        // Each Debian package begins with it.
        await change('!');
      });

      step('does not count a host as changed if it has refused the package', async () => {
        const cut = `mkdir cut; for file in ${newer}/*.deb; do head -c 30000 $file > cut/$(basename $file); done`;
        const output = await ends(4, `${cut}; ${upgrade} --package cut ${all}`);
        expect(output).toMatch(/The package is \S+cut\/stellwerk_.*\nChanged to \S+\.90: no host\./);
        expect(output).not.toContain('To go back');
        expect(await versions()).toEqual([ownVersion, ownVersion, ownVersion]);
      });

      step('upgrades from a release and a file, the leader last, while an app answers every request', async () => {
        await ends(0, 'mkdir site; cd site; echo hello > index.html; stellwerk deploy');
        await web(3).must(`sed -i '/^allow-image-mode/d' /etc/lithos/sandboxes/app@.yaml`);
        const request = 'curl --silent --output /dev/null --write-out "%{http_code}\\n" -H "Host: site.apps.test"';
        await lab.laptop.until(`for host in web1 web2 web3; do ${request} --fail $host || exit; done`);
        const output = await ends(
          0,
          `while [ ! -e upgraded ]; do ${request} 'http://web[1-3]/'; sleep 0.2; done > codes &
           ${upgrade} ${release} root@web3 &&
           ${upgrade} --package ${newer} ${all}; code=$?; touch upgraded; wait; exit $code`,
        );
        expect(output).toContain('It is signed by the key SHA256:');
        expect(output).toMatch(/imageMode on web3: .*\n +fix: stellwerk setup --image-mode\n/);
        expect(output).toContain(`These members were not named: web1 (${ownVersion}), web2 (${ownVersion}).`);
        const order = [...output.matchAll(/^(web\d): \S+ to \S+\.90$/gm)].map(([, host]) => host);
        expect(order).toHaveLength(3);
        // A busy machine can cause an election at any time, so only the leader at the moment of the choice counts.
        const [, leader, next] = /^The leader is (web\d)\.\n(web\d): \S+ to /m.exec(output) ?? [];
        expect(next, output).toBe(order[1]);
        expect(next).not.toBe(leader);
        expect(await ends(0, 'sort --unique codes')).toBe('200\n');
        expect(await versions()).toEqual([newer, newer, newer]);
        for (const host of lab.hosts) await expectPoolAndTunnel(host, 2);
      });

      step('stops at a version that breaks a host, also when repeated, and goes back only if asked', async () => {
        lab.addVersion(faulty, 'systemctl stop lithos-tree');
        // The deadline outlasts the return of a healthy agent, which takes 25 s.
        const broken = `stellwerk hosts upgrade --deadline 60s --package ${faulty} ${all}`;
        const output = await ends(4, broken);
        const host = /stopped at (web\d): the cluster has new problems/.exec(output)?.[1];
        expect(output).toContain(`--downgrade --package PACKAGE_OF_${newer} root@${host}`);
        expect(await ends(1, broken)).toContain('tree-silent');
        expect([...(await versions())].sort()).toEqual([newer, newer, faulty]);
        expect(await ends(1, `${upgrade} --package ${newer} ${all}`)).toContain('add --downgrade');
        await ends(0, `${upgrade} --downgrade --package ${newer} ${all}`);
        expect(await versions()).toEqual([newer, newer, newer]);
        for (const host of lab.hosts) await expectPoolAndTunnel(host, 2);
      });

      step('stops a reboot at a failing command, and completes it when it is repeated', async () => {
        // The broken version has stopped a tree, and an installation starts no stopped service.
        await Promise.all(lab.hosts.map((host) => host.must('systemctl start lithos-tree')));
        await untilPasses(() => expectNoErrors(), { limitMs: commandTimeoutMs, spares: true });
        const reboot = `stellwerk hosts reboot --run 'echo patching; test -e /run/fine' --watch 1s ops@web3`;
        const stopped = await ends(4, reboot, `${sudoPassword}\n`);
        expect(stopped).toMatch(/web3: +patching.*ended with status 1.*web3 stays drained/s);
        expect(stopped).toContain(`To continue: ${reboot}\n`);
        await web(3).must('touch /run/fine');
        const [output] = await Promise.all([ends(0, reboot, `${sudoPassword}\n`), lab.bootLastAgain()]);
        expect(output).toContain('Rebooted: web3. Not named: web1, web2.');
        expect(await web(3).must('stellwerk status --json || true')).toContain('"drained":{}');
        expect(await web(3).must('stellwerk alerts --json')).toContain('"silences":[]');
      });

      step('follows SECURITY.md after a stolen laptop', async () => {
        const as = (key: string) =>
          `ssh -i ${key} -o IdentitiesOnly=yes -F /dev/null -o BatchMode=yes deploy@web1 < /dev/null`;
        const keys = `for name in ben new; do ssh-keygen -q -t ed25519 -N '' -f ../$name; done; ln -s ../new.pub .`;
        await ends(0, 'echo "cluster: ssh://deploy@web1" > site/stellwerk.yaml');
        await ends(0, `set -e; cd site; ${keys}; stellwerk users add ben ../ben.pub --apps site; cd; ${as('ben')}`);
        await follow('laptop');
        expect(await ends(255, as('ben'))).toContain('Permission denied');
        await ends(0, `rm site/new.pub; ${as('new')}`);
      });

      step('follows SECURITY.md after a compromised host, through an interruption', async () => {
        writeSample(join(web(1).root, 'srv/shop'), {
          manifest: 'instances: 2\nmemory: 32Mi\nupdate: { watch: 0s, drain: 0s }',
        });
        const inShop = (script: string) =>
          web(1).must(`set -e; cd /srv/shop; ${script}`, { timeoutMs: commandTimeoutMs });
        const files = ['cluster.key', 'secrets.key', 'deploy.key', 'receive.key', 'tokens', '../lithos/tunnel.key'];
        const read = (number: number) =>
          files.map((name) => readFileSync(join(web(number).root, 'etc/verwalter', name), 'utf8'));
        const former = read(1);
        await web(3).stop();
        await follow('host', 0, 3);
        await inShop(
          'echo first | stellwerk secrets set shop WORD; stellwerk deploy; cp /etc/verwalter/deploy.key /root/stolen',
        );
        const containers = () => Promise.all([1, 2].map((number) => web(number).must('pgrep -x server || true')));
        const before = await containers();

        const replace = 'stellwerk keys replace --watch 0s root@web1 root@web2';
        await ends(0, `${replace} > log & until grep -q accepts log; do kill -0 $! || exit; sleep 0.1; done; kill $!`);
        await web(1).until('stellwerk status | grep "A change of keys is unfinished"');
        const output = await follow('host', 3);
        expect(output).toMatch(/^Continuing the change.*still opens the running releases of: shop\./ms);
        expect(await containers()).toEqual(before);
        const [own, other] = [read(1), read(2)];
        expect(own.slice(0, 3)).toEqual(other.slice(0, 3));
        expect(files.filter((_, at) => own[at]?.includes(former[at]!))).toEqual(['secrets.key']);
        expect(own[1]?.endsWith(former[1]!)).toBe(true);

        await expect(inShop('echo VERSION=v2 > settings; stellwerk deploy -i /root/stolen')).rejects.toThrow(
          'may not upload',
        );
        const word = 'stellwerk exec shop -- /bin/env | grep WORD';
        expect(await inShop(`stellwerk deploy > /dev/null; ${word}`)).toContain('WORD=first');
        expect(await inShop(`stellwerk rollback > /dev/null; ${word}`)).toContain('WORD=first');
        await ends(0, 'cd site; echo later > index.html; stellwerk deploy');
        await untilPasses(() => expectNoErrors(2), { limitMs: commandTimeoutMs, spares: true });
      });

      step('replaces the password of the backups only with one that somebody knows', async () => {
        await web(1).must('install -d -o stellwerk /mnt/backups');
        // Only web1 has restic, so the cluster has errors.
        expect(await ends(1, 'cd site; RESTIC_PASSWORD=former stellwerk backups setup /srv/backups')).toContain(
          'ReadWritePaths',
        );
        await ends(4, 'cd site; RESTIC_PASSWORD=former stellwerk backups setup /mnt/backups');
        const replace = 'stellwerk keys replace --only backups --force root@web1 root@web2';
        expect(await ends(2, replace)).toContain('--password-file');
        expect(await ends(0, `echo next > password; ${replace} --password-file password`)).toContain(
          'Replaced: the password',
        );
        const open = (password: string) =>
          web(1).run(`RESTIC_PASSWORD=${password} restic -r /mnt/backups --no-lock cat config`);
        expect([(await open('next')).code, (await open('former')).output]).toEqual([
          0,
          expect.stringContaining('wrong password'),
        ]);
      });
    });
  },
);
