import { afterAll, beforeAll, describe, expect } from 'vitest';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { type Booted, boot, cannotBoot } from './booted.ts';
import { bootInstalled, expectPoolAndTunnel } from './installed.ts';
import { connectMachines } from './network.ts';
import { archive } from './place.ts';

const reason = cannotBoot() ?? missingPrograms('ip');
const timeoutMs = 240_000;
const written = 'cluster.key tokens verwalter.yaml';

describe.skipIf(skipped(reason === null, 'three hosts with stellwerk setup', reason ?? ''))('stellwerk setup', () => {
  let machines: Booted[] = [];
  let remove = (): void => {};
  const one = (): Booted => machines[0]!;
  const two = (): Booted => machines[1]!;
  const three = (): Booted => machines[2]!;
  /** Has the unpacked archive instead of the package. */
  const four = (): Booted => machines[3]!;
  let joinCommand = '';

  beforeAll(async () => {
    machines = await Promise.all([
      bootInstalled({ patient: true }),
      bootInstalled({ patient: true }),
      bootInstalled({ patient: true }),
      boot(),
    ]);
    remove = connectMachines(`setup-${process.pid}`, machines).remove;
    four().copyIn(archive(), '/root/archive.tar.gz');
    await four().must('mkdir /opt/stellwerk; tar -xf /root/archive.tar.gz -C /opt/stellwerk --strip-components=1');
    // The root of the tests has a machine id, as a copied disk has. Only the third machine keeps it.
    const id = 'rm -f /etc/machine-id /var/lib/dbus/machine-id && systemd-machine-id-setup';
    await Promise.all([one().must(id), two().must(id)]);
  }, timeoutMs);
  afterAll(async () => {
    await Promise.all(machines.map((machine) => machine.stop()));
    remove();
  }, timeoutMs);

  const step = story();

  step(
    'forms a cluster of three with the commands that it prints',
    async () => {
      const startMs = performance.now();
      const first = await one().must('stellwerk setup --acme off', { timeoutMs });
      joinCommand = /next host +(.+?) {2}/.exec(first)?.[1] ?? '';
      expect(joinCommand).toBe('stellwerk setup --join 10.78.0.1');
      const invitation = await one().must('stellwerk hosts invite --hosts 2 2> /dev/null');
      await two().must('mv /usr/bin/wg /root/wg');
      expect(await two().run(joinCommand, { timeoutMs, input: invitation })).toMatchObject({
        code: 1,
        output: expect.stringMatching(/clear text: wireguard-tools is not installed.*--no-tunnel/s),
      });
      await two().must('test ! -e /etc/verwalter/cluster.key && mv /root/wg /usr/bin/wg');
      const joined = await Promise.all(
        [two(), three()].map((machine) => machine.must(joinCommand, { timeoutMs, input: invitation })),
      );
      process.stdout.write(`three hosts after ${((performance.now() - startMs) / 1000).toFixed(1)} s\n`);
      expect(joined.join('')).toContain('has joined: 3 hosts');
      for (const machine of [one(), two(), three()]) {
        const state = await machine.must('stellwerk setup', { timeoutMs });
        expect(state).toContain('Nothing had to be changed.\nThe cluster has 3 hosts');
        expect(await machine.must(`cd /etc/verwalter; stat -c "%U:%G %a" ${written}`)).toBe(
          'root:stellwerk 640\nroot:stellwerk 640\nroot:root 644\n',
        );
        await expectPoolAndTunnel(machine, 2);
      }
    },
    timeoutMs,
  );

  step(
    'lets people use all hosts, until they are removed',
    async () => {
      const token = (await one().must('stellwerk users add anna --role view 2> /dev/null')).trim();
      const ask = (secret: string): string =>
        `curl -s -o /dev/null -w '%{http_code}' -H 'Authorization: Bearer ${secret}' http://10.78.0.3:8379/v1/peers`;
      await two().until(`[ $(${ask(token)}) = 200 ]`);
      expect(await two().must(ask('wrong'))).toBe('401');
      expect(await three().must('stellwerk users')).toMatch(/^anna {2}since \S+ {2}view\n$/);
      await three().must('stellwerk users remove anna');
      await two().until(`[ $(${ask(token)}) = 401 ]`);
      expect(await three().run('stellwerk users remove anna')).toMatchObject({ code: 1 });
    },
    timeoutMs,
  );

  step(
    'completes an interrupted setup without a new invitation, and then has nothing to do',
    async () => {
      await three().must(
        'systemctl stop stellwerk-agent; rm /etc/verwalter/verwalter.yaml; chgrp root /etc/verwalter/tokens',
      );
      expect(await three().must(joinCommand, { timeoutMs })).toContain('has joined: 3 hosts');
      const before = await three().must('systemctl show -P MainPID stellwerk-agent; stat -c %y /etc/verwalter/*');
      expect(await three().must(joinCommand, { timeoutMs })).toContain('Nothing had to be changed.');
      expect(await three().must('systemctl show -P MainPID stellwerk-agent; stat -c %y /etc/verwalter/*')).toBe(before);
    },
    timeoutMs,
  );

  step(
    'says what to do if a host cannot join, and changes nothing there',
    async () => {
      const aside = 'cd /etc/verwalter && mkdir /root/aside && mv cluster.key tokens verwalter.yaml /root/aside';
      await two().must(`systemctl stop stellwerk-agent; ${aside}; systemctl start stellwerk-agent`);
      const files = 'ls /etc/verwalter';
      const before = await two().must(files);
      const invitation = await one().must('stellwerk hosts invite 2> /dev/null');
      const refused = async (command: string, input: string): Promise<string> => {
        const { code, output } = await two().run(command, { timeoutMs, input });
        expect(code, output).not.toBe(0);
        expect(await two().must(files)).toBe(before);
        return output;
      };
      // The last character is part of the checksum, so any other character is invalid.
      const mistyped = invitation.trim().replace(/.$/, (last) => (last === 'z' ? 'y' : 'z'));
      expect(await refused(joinCommand, '')).toContain('stellwerk hosts invite');
      expect(await refused(joinCommand, mistyped)).toContain('not a complete invitation');
      expect(await refused('stellwerk setup --join 10.78.0.9', invitation)).toContain('no answer');
      expect(await refused('stellwerk setup --join 10.78.0.2', invitation)).toMatch(/this host|nothing listens/);
      expect(await refused('stellwerk setup --join nowhere.invalid', invitation)).toContain('use its IP address');
      // Typed at a terminal, it is not shown.
      const typed = `mkfifo /tmp/keys; script -qec '${joinCommand}' /dev/null < /tmp/keys > /tmp/shown & exec 3> /tmp/keys
        until grep -q Invitation: /tmp/shown; do sleep 0.1; done; cat >&3; wait; cat /tmp/shown`;
      const shown = await two().must(typed, { timeoutMs, input: invitation });
      expect(shown).toContain('has joined: 3 hosts');
      expect(shown).not.toContain(invitation.trim());
      // The same invitation does not admit a second host.
      await three().must(`systemctl stop stellwerk-agent; ${aside}`);
      expect(await three().run(joinCommand, { timeoutMs, input: invitation })).toMatchObject({
        code: 1,
        output: expect.stringContaining('already used by another host'),
      });
      // A host that has made a cluster of its own by mistake keeps it until its user decides.
      await three().must('stellwerk setup', { timeoutMs });
      const other = await three().run(joinCommand, { timeoutMs });
      expect(other.output).toMatch(/already in another cluster.*: mv \/etc\/verwalter\/cluster.key /);
      await three().must(/: (mv .*)$/m.exec(other.output)?.[1] ?? '');
      const again = await one().must('stellwerk hosts invite 2> /dev/null');
      expect(await three().must(joinCommand, { timeoutMs, input: again })).toContain('has joined: 3 hosts');
    },
    2 * timeoutMs,
  );

  step(
    'installs the services of an unpacked archive, and lets the user choose among several addresses',
    async () => {
      await Promise.all([one(), two(), three()].map((machine) => machine.stop()));
      const setup = '/opt/stellwerk/bin/stellwerk setup';
      await four().must('ip address add 10.78.1.4/24 dev eth0');
      const { code, output } = await four().run(setup, { timeoutMs });
      expect([code, output]).toEqual([1, expect.stringContaining('--address 10.78.0.4')]);
      expect(await four().must(`${setup} --address 10.78.1.4 --acme off`, { timeoutMs })).toContain('--join 10.78.1.4');
      expect(await four().must('systemctl is-enabled stellwerk-agent lithos-tree')).toBe('enabled\nenabled\n');
      expect(await four().must('stellwerk setup', { timeoutMs })).toContain('Nothing had to be changed.');
      expect(await four().run(`${setup} --address 10.78.1.5`)).toMatchObject({ code: 1 });
      // Setup refuses this. The agent only warns about it, because it must still start after an upgrade.
      await four().must('chmod 644 /etc/verwalter/cluster.key; systemctl restart stellwerk-agent');
      expect((await four().run(setup)).output).toContain('chmod o= /etc/verwalter/cluster.key');
    },
    timeoutMs,
  );
});
