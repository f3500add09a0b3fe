import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { findProgram } from '../../src/base/find-program.ts';
import { type Booted, cannotBoot } from '../packages/booted.ts';
import { bootInstalled } from '../packages/installed.ts';
import { blockTimeoutMs as timeoutMs } from '../packages/manual.ts';
import { connectMachines } from '../packages/network.ts';
import { writeSample } from '../support/sample.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';

const title = 'a drill with the installed package';
const reason = cannotBoot() ?? missingPrograms('ip', 'restic');
const manifest = `config: /config/web.yaml\nmemory: 32Mi\nupdate: { watch: 0s }\nvolumes: { /data: data }\n`;

const on = (machine: Booted, script: string): Promise<string> =>
  machine.must(`set -e; export RESTIC_PASSWORD=made-up\n${script}`, { timeoutMs });

it.skipIf(skipped(reason === null, title, reason ?? ''))(
  'a drill has the data of the chosen time, and leaves the repository alone after a restart',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'drill-'));
    const network = connectMachines(`drill-${process.pid}`, []);
    const machines: Booted[] = [];
    onTestFinished(async () => {
      await Promise.all(machines.map((each) => each.stop()));
      network.remove();
      rmSync(folder, { recursive: true });
    });
    const start = async (): Promise<Booted> => {
      const machine = await bootInstalled();
      machines.push(machine);
      network.connect(machine, machines.length);
      machine.copyIn(findProgram('restic') ?? '', '/usr/bin/restic');
      return machine;
    };
    mkdirSync(join(writeSample(join(folder, 'shop'), { manifest }), 'data'));
    const original = await start();
    original.copyIn(folder, '/srv');
    await on(
      original,
      `install -d -o stellwerk /mnt/backups; stellwerk setup --domain apps.test --acme off; cd /srv/shop; stellwerk deploy
      stellwerk exec -- /bin/sh -c 'echo sound > /data/rows'; stellwerk backups setup /mnt/backups; stellwerk backups run`,
    );
    const { tasks } = JSON.parse(await on(original, 'stellwerk backups status --json'));
    await on(
      original,
      'cd /srv/shop; stellwerk apps remove shop --volumes --yes; stellwerk deploy; stellwerk backups run',
    );
    await on(original, 'systemctl stop stellwerk-agent');

    const drill = await start();
    drill.copyIn(join(original.root, 'mnt/backups'), '/mnt/backups');
    const files = `find /mnt/backups -printf '%p %T@\\n' | sort`;
    const before = await on(drill, `chown -R stellwerk /mnt/backups; ${files}`);
    expect(await on(drill, 'stellwerk backups recover /mnt/backups --list')).toContain(tasks.state.last.id);
    await on(drill, `stellwerk backups recover /mnt/backups --drill --backup ${tasks.state.last.id}`);
    expect(await on(drill, 'stellwerk exec shop/web /bin/cat /data/rows')).toBe('sound\n');
    await on(drill, 'systemctl restart stellwerk-agent');
    await drill.until('stellwerk status | grep "is a drill"');
    expect((await drill.run('stellwerk backups run')).output).toContain('is a drill');
    await on(drill, 'stellwerk backups list');
    expect(await on(drill, files)).toBe(before);
  },
  2 * timeoutMs,
);
