import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { TreeStatus } from '../../src/lithos/tree/status.ts';
import { writeSample } from '../support/sample.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { type Booted, cannotBoot } from './booted.ts';
import { bootInstalled, expectPoolAndTunnel } from './installed.ts';
import { type Block, blocksOf, nameMachine, runBlock, blockTimeoutMs as timeoutMs } from './manual.ts';
import { connectMachines, type MachineNetwork } from './network.ts';

const blocks = blocksOf('docs/guides/recovery.md');
const hosts = ['web1', 'web2', 'web3'];
const reason = cannotBoot() ?? missingPrograms('ip');
const withVolume = 'config: /config/web.yaml, port: 8080, memory: 32Mi, volumes: { /data: data }';
const treeStatus = 'curl -sSf --unix-socket /run/lithos/tree.sock http://tree/v1/status';
const projects = {
  wiki: `update: { watch: 0s }\nprocesses:\n  web: { memory: 32Mi }\n  db: { ${withVolume} }\n`,
  // It has a volume on the host that takes over.
  notes: `update: { watch: 0s }\nprocesses:\n  web: { ${withVolume} }\n`,
};

function writeProjects(folder: string): void {
  for (const [app, manifest] of Object.entries(projects))
    mkdirSync(join(writeSample(join(folder, app), { manifest }), 'data'));
  mkdirSync(join(folder, 'blog'));
  writeFileSync(join(folder, 'blog/index.html'), 'Hello');
}

describe.skipIf(skipped(reason === null, 'the procedure of docs/guides/recovery.md', reason ?? ''))(
  'the procedure of docs/guides/recovery.md',
  { timeout: 2 * timeoutMs },
  () => {
    const machines = new Map<string, Booted>();
    const backups = new Map<string, Buffer>();
    const kept = new Map<string, string>();
    /** The times of the files are a part of an image, so each new web1 gets the same ones. */
    let folder: string;
    let network: MachineNetwork;

    const machine = (name: string): Booted => machines.get(name) ?? expect.unreachable(`there is no host ${name}`);
    const on = (name: string, script: string, input = ''): Promise<string> =>
      machine(name).must(`set -e\n${script}`, { timeoutMs, input });
    const curl = (app: string): string => `curl -sSf -m 10 -H 'Host: ${app}.apps.test' http://127.0.0.1`;
    const rowsOf = (process: string): Promise<string> => on('web1', `stellwerk exec ${process} /bin/cat /data/rows`);
    const addRow = (process: string, row: string): Promise<string> =>
      on('web1', `stellwerk exec ${process} /bin/sh -c 'echo ${row} >> /data/rows'`);

    /** Puts a new machine in the place of each of these hosts. `first` is the last number of web1's address. */
    async function replace(names: readonly string[], first = 1): Promise<void> {
      await Promise.all(names.map((name) => machines.get(name)?.stop()));
      const start = async (name: string): Promise<void> => {
        machines.set(name, await bootInstalled({ patient: true }));
        if (name === 'web1') machine(name).copyIn(folder, '/srv');
        network.connect(machine(name), hosts.indexOf(name) + first);
        await nameMachine(machine(name), name, hosts, first);
      };
      await Promise.all(names.map(start));
      for (const { root } of machines.values())
        for (const [name, bytes] of backups) writeFileSync(join(root, 'root', `${name}.backup`), bytes);
    }

    /** The host `new` of the page stands for `joining`. Returns all output. */
    async function follow(chosen: readonly Block[], joining: readonly string[] = []): Promise<string> {
      let output = '';
      for (const block of chosen)
        for (const name of block.hosts.flatMap((host) => (host === 'new' ? joining : [host])))
          output += await runBlock(machine(name), block, kept);
      return output;
    }
    const only = (name: string): readonly Block[] => blocks.filter(({ onlyIf }) => onlyIf === name);
    const steps = (name: string): readonly Block[] => blocks.filter(({ onlyIf }) => onlyIf === null || onlyIf === name);

    async function expectRecovered(): Promise<void> {
      expect(await rowsOf('wiki/db')).toBe('saved\n');
      await addRow('wiki/db', 'later');
      for (const name of hosts) expect(await on(name, `${curl('wiki')}; ${curl('blog')}`)).toBe('v1Hello');
      for (const name of hosts) await expectPoolAndTunnel(machine(name), 2);
    }

    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), 'projects-'));
      writeProjects(folder);
      network = connectMachines(`recovery-${process.pid}`, []);
      await replace(hosts);
      await on('web1', 'stellwerk setup --domain apps.test --acme off');
      const invitation = await on('web1', 'stellwerk hosts invite --hosts 2 2> /dev/null');
      await on('web1', 'cd /srv/notes; stellwerk deploy; cd /srv/blog; stellwerk deploy');
      for (const name of ['web2', 'web3']) await on(name, 'stellwerk setup --join web1', invitation);
      await on(
        'web1',
        'stellwerk hosts drain web2; stellwerk hosts drain web1 --keep-volumes || [ $? = 4 ]; cd /srv/wiki; stellwerk deploy',
      );
      await on('web1', 'stellwerk hosts undrain web1; stellwerk hosts undrain web2');
      await addRow('wiki/db', 'saved');
      await addRow('notes/web', 'own');
    }, 2 * timeoutMs);
    afterAll(async () => {
      await Promise.all([...machines.values()].map((each) => each.stop()));
      network?.remove();
      rmSync(folder, { recursive: true });
    }, timeoutMs);

    const step = story();

    step('saves the hosts, and names what each backup lacks', async () => {
      const output = await follow(only('before'));
      expect(output).toContain('left out  the volume wiki/data, which is on web3.');
      expect(output).toContain('in use    the volume notes/data');
      expect(output).not.toContain('in use    the volume wiki/data');
      for (const name of hosts) backups.set(name, readFileSync(join(machine(name).root, 'root', `${name}.backup`)));
    });

    step('recovers from the loss of one host, and leaves the volume of the survivor alone', async () => {
      await addRow('notes/web', 'unsaved');
      await replace(['web3']);
      await follow(steps('some'), ['web3']);
      await expectRecovered();
      expect(await rowsOf('notes/web')).toBe('own\nunsaved\n');
    });

    step('takes a volume back to a backup, but not while its process runs', async () => {
      const restore = 'stellwerk hosts restore /root/web3.backup --only /var/lib/stellwerk/volumes/wiki/data';
      expect(await machine('web1').run(restore)).toEqual({
        code: 1,
        output: expect.stringContaining('Stop it first: stellwerk scale wiki db=0'),
      });
      expect(await rowsOf('wiki/db')).toBe('saved\nlater\n');
      await follow(only('back'));
      expect(await rowsOf('wiki/db')).toBe('saved\n');
    });

    step('moves a volume with its last write, and keeps its process running without the agent', async () => {
      await addRow('wiki/db', 'last');
      await on('web1', 'stellwerk volumes move wiki/db web2');
      expect(await rowsOf('wiki/db')).toBe('saved\nlast\n');
      expect(await on('web2', 'cat /var/lib/stellwerk/volumes/wiki/data/rows')).toBe('saved\nlast\n');

      const database = async () => {
        const { containers }: TreeStatus = JSON.parse(await on('web2', treeStatus));
        return containers.find(({ name, phase }) => name.includes('wiki/db') && phase === 'running')?.pid;
      };
      const pid = await database();
      expect(pid).toBeGreaterThan(0);
      await on('web2', 'systemctl stop stellwerk-agent');
      await machine('web1').until('stellwerk status --json | grep agent-down', timeoutMs);
      expect(await database()).toBe(pid);
      for (const name of hosts) expect(await on(name, curl('wiki'))).toBe('v1');
    });

    step(
      'recovers from the loss of all hosts on other addresses, and reports the missing images until then',
      async () => {
        await replace(hosts, 11);
        const all = steps('all');
        const upload = all.findIndex(({ script }) => script.includes('stellwerk deploy'));
        const output = await follow(all.slice(0, upload), ['web2', 'web3']);
        expect(output).toContain('The address of this host in the cluster is 10.78.0.11.');
        expect(output).not.toContain('apps cannot reach other hosts');
        expect(output).toContain('The change is made, but wiki r1 needs');
        await machine('web1').until('stellwerk status blog | grep "blog r1 needs an image"');
        expect((await machine('web1').run('stellwerk status --json')).output).not.toContain('config-refused');
        expect(await on('web1', 'cd /srv/notes; stellwerk deploy')).toContain('notes r1 has its images again');
        // The routers still lack the files of blog, which must not hold back another app.
        await on('web1', 'cd /srv/notes; echo VERSION=v2 > settings; stellwerk deploy');
        expect(await on('web2', curl('notes'))).toBe('v2');
        expect(await follow(all.slice(upload))).toMatch(/wiki r1 has its images again.*blog r1 has its images again/s);
        await expectRecovered();
        expect(await rowsOf('notes/web')).toBe('own\n');
      },
    );
  },
);
