import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { newKey } from '../../src/cli/host/setup/secrets.ts';
import type { TreeStatus } from '../../src/lithos/tree/status.ts';
import { SoakHost } from '../soak/apps/host.ts';
import { writeYaml } from '../soak/apps/stack.ts';
import { problemsIn, type StatusOutput } from '../soak/apps/status.ts';
import { databasesObstacle, writeSqliteImage } from '../soak/apps/volumes/databases.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { until } from '../support/until.ts';
import { cannotBoot } from './booted.ts';
import { connectMachines, type MachineNetwork } from './network.ts';
import { debianPackage } from './place.ts';

const reason = cannotBoot() ?? databasesObstacle() ?? missingPrograms('keepalived');
const keyFile = '/etc/verwalter/cluster.key';
const floating = '10.78.0.80';

describe.skipIf(skipped(reason === null, 'the actions of a provider', reason ?? ''))(
  'a host whose provider copies or resets its disk',
  { timeout: 900_000 },
  () => {
    const step = story();
    const acknowledged: string[] = [];
    let [dir, network, all] = ['', null as unknown as MachineNetwork, [] as SoakHost[]];
    /** The members of the cluster. */
    let hosts: SoakHost[] = [];

    const wait = <T>(what: string, probe: () => Promise<T>) =>
      until(probe, { what, limitMs: 240_000, intervalMs: 1_000, retryErrors: true });
    const asked = (): SoakHost => hosts.find(({ machine }) => machine !== null)!;
    const run = (line: string) => asked().must(`stellwerk ${line}`);
    const status = async (): Promise<StatusOutput> =>
      JSON.parse((await asked().run('stellwerk status --all --json 2> /dev/null')).output.split('\n')[0]!);
    const volume = async () => (await status()).apps[0]!.storage![0]!;
    const holder = async () => {
      const { host } = await volume();
      return hosts.find(({ name }) => name === host)!;
    };
    const treeOf = async (host: SoakHost): Promise<TreeStatus> => JSON.parse(await host.must('lithos ps --status'));
    const runningOn = async (host: SoakHost) =>
      (await treeOf(host)).containers.flatMap(({ name, pid }) => (pid === null ? [] : name));
    const linksOf = (host: SoakHost) => host.must('ip -brief address');
    const sql = (query: string) =>
      wait(`an answer to ${query}`, () =>
        asked().must(`curl -fsS -m 5 -H 'Host: notes.apps.test' 'http://${floating}/cgi-bin/sql?${query}'`),
      );
    const lostWrites = async () => {
      const rows = (await sql('all')).split('\n');
      return acknowledged.filter((id) => !rows.includes(id));
    };

    async function writeAndCopy(): Promise<void> {
      const id = `${acknowledged.length + 1}`;
      await sql(id);
      acknowledged.push(id);
      const sinceMs = Date.now();
      await wait('a current copy', async () =>
        (await volume()).copies.some(({ state, upTo }) => state === 'current' && (upTo ?? 0) >= sinceMs),
      );
    }

    /** The image lacks the last write. */
    async function imageOf(host: SoakHost): Promise<string> {
      const image = await host.saveImage();
      await writeAndCopy();
      return image;
    }

    async function continueFromCopy(host: SoakHost): Promise<void> {
      const ways = await wait('the ways out', async () => {
        const { output } = await asked().run('stellwerk status notes');
        // The problem of another host can arrive before the schedule from which the asked one lists the ways.
        const isListed = output.includes(`is older on ${host.name} than its copy`) && output.includes('from its copy');
        if (!isListed) throw new Error(output);
        return output;
      });
      expect(ways).toMatch(/folder on \w+, without the writes since that snapshot.*--use-copy/);
      expect(await runningOn(host)).not.toContainEqual(expect.stringContaining('notes'));
      await run(/from its copy .*?: stellwerk (volumes move [\w/]+)/.exec(ways)?.[1] ?? '');
      expect(await lostWrites()).toEqual([]);
      await writeAndCopy();
    }

    async function changeKey(on: readonly SoakHost[]): Promise<void> {
      const [old, next] = [readFileSync(on[0]!.path(keyFile), 'utf8').trim(), newKey()];
      for (const keys of [[old, next], [next, old], [next]]) {
        for (const host of on) writeFileSync(host.path(keyFile), `${keys.join('\n')}\n`);
        await Promise.all(on.map((host) => host.must('systemctl restart stellwerk-agent')));
      }
    }

    const untilSound = () =>
      wait('a cluster without errors', async () => {
        const ofMachine = /^(?:disk-full|memory-low|app-errors|oom-kills)$/;
        const left = problemsIn(await status()).filter(({ kind }) => !ofMachine.test(kind));
        if (left.length > 0) throw new Error(JSON.stringify(left));
        return true;
      });
    const untilReported = (host: SoakHost, text: string) =>
      wait(text, async () => {
        const { output } = await host.run('stellwerk status');
        return output.includes(text) && output;
      });

    beforeAll(async () => {
      dir = mkdtempSync(join(tmpdir(), 'provider-'));
      network = connectMachines(`provider-${process.pid}`, []);
      all = [1, 2, 3, 4, 5].map((number) => new SoakHost(number, dir, network, { patient: true }));
      hosts = all.slice(0, 3);
      await Promise.all(hosts.map((host) => host.install(debianPackage())));
      for (const host of hosts) await host.setUp(host === hosts[0] ? null : asked());
      const project = join(dir, 'notes');
      writeSqliteImage(project);
      writeYaml(join(project, 'stellwerk.yaml'), {
        ...{ tls: 'off', config: '/config/web.yaml', files: [], port: 8080, memory: '64Mi' },
        ...{ update: { watch: '0s' }, volumes: { '/data': 'data' } },
      });
      asked().on.copyIn(project, '/srv/notes');
      await asked().must('cd /srv/notes && stellwerk deploy');
      await run(`ingress address ${floating}`);
      await sql('create');
      await writeAndCopy();
    }, 900_000);

    afterAll(async () => {
      await Promise.all(all.map((host) => host.cutPower()));
      network?.remove();
      rmSync(dir, { recursive: true, force: true });
    }, 300_000);

    step('does not start with the files of an earlier disk, and continues from its copy', async () => {
      const host = await holder();
      const image = await imageOf(host);
      await host.cutPower();
      await host.bootImage(image);
      await continueFromCopy(host);
    });

    step('continues with an earlier disk while its copy is down, which then reports the later writes', async () => {
      const host = await holder();
      const image = await imageOf(host);
      const { copies } = await volume();
      const other = hosts.find(({ name }) => name === copies[0]?.host)!;
      await Promise.all([host.cutPower(), other.cutPower()]);
      await host.bootImage(image);
      await wait('the advice to wait', () =>
        asked().must(`stellwerk status notes | grep -E 'bring ${other.name} back|let ${other.name} answer'`),
      );
      await run(`volumes move notes/web ${host.name} --use-copy --yes`);
      expect(await lostWrites()).toEqual(acknowledged.slice(-1));
      await other.switchOn();
      const restore = await wait('the diverged data', () =>
        asked().must("stellwerk status --all | grep -oP 'sets the newer writes aside: stellwerk \\K[^.]+'"),
      );
      await run(`${restore.trim()} --yes`);
      expect(await lostWrites()).toEqual([]);
      await writeAndCopy();
    });

    step('stays out as a clone with the same machine id, until setup makes it a new host', async () => {
      const [original, clone] = [await holder(), all[3]!];
      await clone.bootImage(await imageOf(original));
      await wait('the refusal of the agent', () =>
        clone.must(
          `journalctl --unit stellwerk-agent | grep 'copy of the disk of ${original.name}' && stellwerk status 2>&1 | grep 'copy of the disk'`,
        ),
      );
      expect((await treeOf(clone)).copy).toContain(`lacks the address ${original.ip}`);
      expect(await runningOn(clone)).toEqual([]);
      expect(await linksOf(clone)).not.toMatch(/10\.83\.|10\.78\.0\.80/);
      expect(await clone.run('stellwerk setup --as replacement')).toMatchObject({
        code: 1,
        output: expect.stringContaining('still runs'),
      });

      expect(await clone.must('stellwerk setup')).toMatch(/becomes a new host.*notes\/data.*old copies/s);
      for (const file of ['etc/machine-id', 'etc/lithos/tunnel.key', 'etc/verwalter/tokens'])
        expect(readFileSync(clone.path(file), 'utf8')).not.toBe(readFileSync(original.path(file), 'utf8'));
      await wait('the old copy', async () =>
        (await status()).idleVolumes?.some(({ host, kind }) => host === clone.name && kind === 'old-copy'),
      );
      await wait('its router', () => clone.must(`curl -fsS -m 5 -H 'Host: notes.apps.test' http://${clone.ip}/`));
      expect([await holder(), await lostWrites()]).toEqual([original, []]);
      await run(`hosts drain ${clone.name}`);
      await clone.cutPower();
      await wait('the removal', () => run(`hosts remove ${clone.name}`));
    });

    let former: SoakHost;

    step('becomes the replacement of its original, and loses no copied write', async () => {
      const next = all[4]!;
      former = await holder();
      const image = await imageOf(former);
      await former.cutPower();
      await next.bootImage(image, { machineId: newKey().slice(0, 32) });
      expect(await next.run('stellwerk setup')).toMatchObject({ code: 1, output: expect.stringContaining('--as new') });
      await wait('the death of the original', async () =>
        (await status()).nodes?.some(({ hostname, liveness }) => hostname === former.name && liveness === 'dead'),
      );
      expect(await next.must('stellwerk setup --as replacement')).toContain(`replaces ${former.name}`);
      next.name = former.name;
      hosts = hosts.map((host) => (host === former ? next : host));
      await continueFromCopy(next);
      await untilSound();
    });

    step('takes neither the address nor its volume when it returns after its removal and a new key', async () => {
      await changeKey(hosts);
      await former.switchOn();
      await wait('the wait without a limit', async () => (await treeOf(former)).boot?.obstacle);
      expect(await runningOn(former)).not.toContainEqual(expect.stringContaining('notes'));
      expect((await former.run('pgrep keepalived')).code).toBe(1);
      const own = await untilReported(former, 'probably removed from the cluster');
      expect(own).not.toMatch(/systemctl restart stellwerk-agent|hosts remove HOST/);
      await wait('the refusal in its tree', async () => (await treeOf(former)).boot?.isRefused);
      await writeAndCopy();
      expect(await lostWrites()).toEqual([]);
      await former.cutPower();
    });

    step('is named after it has missed a change of the key, and joins again', async () => {
      const [member, , late] = hosts as [SoakHost, SoakHost, SoakHost];
      await late.must('systemctl stop stellwerk-agent');
      await changeKey(hosts.slice(0, 2));
      await late.must('systemctl start stellwerk-agent');
      expect(await untilReported(member, 'has another cluster key')).toContain(`mv ${keyFile} ${keyFile}.old`);
      await late.must(`mv ${keyFile} ${keyFile}.old`);
      await late.setUp(member);
      await untilSound();
      await writeAndCopy();
    });

    step('keeps working with a new address', async () => {
      const host = hosts[2]!;
      await host.must(`ip address del ${host.ip}/24 dev eth0; ip address add 10.78.0.33/24 dev eth0`);
      expect(await untilReported(host, `has its address ${host.ip} any more`)).not.toContain('hosts remove');
      await host.run('systemctl restart stellwerk-agent');
      for (const command of ['status', 'doctor'])
        expect((await host.run(`stellwerk ${command}`)).output).toContain('stellwerk setup --address IP');
      expect(await host.run('stellwerk setup')).toMatchObject({
        code: 1,
        output: expect.stringContaining('--address 10.78.0.33'),
      });
      await host.must('stellwerk setup --address 10.78.0.33');
      await untilSound();
      await writeAndCopy();
      await host.must(`ip address del 10.78.0.33/24 dev eth0; ip address add ${host.ip}/24 dev eth0`);
      await host.must(`stellwerk setup --address ${host.ip}`);
      await untilSound();
    });

    step('serves as a survivor that reaches nobody only after the command that status prints', async () => {
      const survivor = await holder();
      await survivor.must('sync');
      await Promise.all(hosts.map((host) => host.cutPower()));
      await survivor.switchOn();
      await wait('the advice', () => survivor.must('stellwerk status --all | grep "lithos start-waiting"'));
      expect(await runningOn(survivor)).not.toContainEqual(expect.stringContaining('notes'));
      await survivor.must('lithos start-waiting');
      expect(await lostWrites()).toEqual([]);
      expect((await treeOf(survivor)).boot).toMatchObject({ isWaiting: false, isAlone: true });
    });
  },
);
