// Hosts of a provider: each has a public and a private address, and the firewall admits the cluster only at the private one.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { readStatus } from '../../src/cli/install/status.ts';
import { writeSample } from '../support/sample.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { type Booted, cannotBoot } from './booted.ts';
import { expectPoolAndTunnel } from './installed.ts';
import { commandTimeoutMs, type SshHosts, sshHosts } from './ssh-hosts.ts';

const reason = cannotBoot() ?? missingPrograms('ip', 'nft', 'nsenter');

const firewall = `table ip provider { chain in { type filter hook input priority 0;
  ip saddr 203.0.113.0/24 iifname eth0 meta l4proto { tcp, udp } th dport 8379-8384 drop; }; }`;

describe.skipIf(skipped(reason === null, 'the setup through ssh', reason ?? ''))(
  'hosts with a private network',
  { timeout: 2 * commandTimeoutMs },
  () => {
    let lab: SshHosts;
    const web = (number: number): Booted => lab.hosts[number - 1]!;
    const addresses = async () =>
      readStatus((await web(1).run('stellwerk status --json')).output)
        ?.nodes.map(({ addr }) => addr)
        .sort();

    async function succeeds(script: string): Promise<string> {
      const { code, output } = await lab.run(script);
      expect(code, output).toBe(0);
      return output;
    }

    beforeAll(async () => {
      lab = await sshHosts(2);
      for (const [index, machine] of [...lab.hosts, lab.laptop].entries()) {
        await machine.must(`ip address add 203.0.113.${index + 1}/24 dev eth0`);
        execFileSync('nsenter', [`--target=${machine.pid}`, '--net', 'nft', '-f', '-'], { input: firewall });
      }
    }, commandTimeoutMs);
    afterAll(() => lab?.stop(), commandTimeoutMs);

    const step = story();

    step('give a single host its public address', async () => {
      await succeeds('stellwerk setup --domain apps.test --acme off root@203.0.113.1');
      expect(await addresses()).toEqual(['203.0.113.1:8379']);
      writeSample(join(web(1).root, 'srv/shop'), {
        manifest: 'memory: 32Mi\nvolumes: { /data: rows }\nupdate: { watch: 0s }',
      });
      await web(1).must('cd /srv/shop; stellwerk deploy', { timeoutMs: commandTimeoutMs });
    });

    step('move it into the private network when the second one joins, while its app keeps running', async () => {
      const before = await web(1).must('pgrep -x server');
      const output = await succeeds('stellwerk setup root@203.0.113.1 root@203.0.113.2');
      expect(output).toContain('web1 moves from 203.0.113.1 to 10.78.0.1');
      expect(await addresses()).toEqual(['10.78.0.1:8379', '10.78.0.2:8379']);
      for (const host of lab.hosts) await expectPoolAndTunnel(host, 1);
      for (const number of [1, 2]) await lab.laptop.until(`curl -fsS -H 'Host: shop.apps.test' 203.0.113.${number}`);
      expect(await web(1).must('pgrep -x server')).toBe(before);
    });
  },
);
