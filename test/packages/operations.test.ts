import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { missingPrograms, skipped } from '../skipped.ts';
import { type Booted, boot, cannotBoot, repository } from './booted.ts';
import { installedCheckout } from './installed.ts';
import { connectMachines } from './network.ts';

/** A block of docs/operations.md that starts with ```sh run HOST; `> NAME` keeps the output, `< NAME` is the input. */
interface Block {
  readonly line: number;
  readonly host: string;
  readonly script: string;
  readonly into: string | null;
  readonly from: string | null;
}

const timeoutMs = 240_000;
const page = readFileSync(join(repository, 'docs', 'operations.md'), 'utf8');
const blocks: readonly Block[] = [
  ...page.matchAll(/^```sh run (\w+)(?: > (\w+))?(?: < (\w+))?\n([\s\S]*?)^```$/gm),
].map(({ index, 1: host = '', 2: into, 3: from, 4: script = '' }) => ({
  line: page.slice(0, index).split('\n').length,
  host,
  script,
  into: into ?? null,
  from: from ?? null,
}));
const hosts = ['web1', 'web2', 'web3'] as const;

const reason = cannotBoot() ?? missingPrograms('ip');

describe.skipIf(skipped(reason === null, 'the commands of docs/operations.md', reason ?? ''))(
  'the commands of docs/operations.md, one after the other, on three hosts',
  () => {
    const machines = new Map<string, Booted>();
    const kept = new Map<string, string>();
    let remove = (): void => {};

    beforeAll(async () => {
      const installed = installedCheckout();
      remove = installed.remove;
      const all = await Promise.all(hosts.map(() => boot({ layers: [installed.folder] })));
      const network = connectMachines(`operations-${process.pid}`, all);
      remove = () => {
        network.remove();
        installed.remove();
      };
      const names = hosts.map((name, index) => `10.78.0.${index + 1} ${name}`).join('\\n');
      for (const [index, machine] of all.entries()) {
        const name = hosts[index] ?? '';
        machines.set(name, machine);
        // A copied disk has a machine id already.
        await machine.must(
          `rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup
           hostname ${name}; echo ${name} > /etc/hostname; printf '127.0.0.1 localhost\\n${names}\\n' > /etc/hosts
           systemctl start lithos-tree`,
        );
      }
    }, timeoutMs);
    afterAll(async () => {
      await Promise.all([...machines.values()].map((machine) => machine.stop()));
      remove();
    }, timeoutMs);

    it('are marked in the page', () => expect(blocks.length).toBeGreaterThan(10));

    for (const { line, host, script, into, from } of blocks) {
      it(
        `line ${line}, ${host}: ${script.split('\n')[0]}`,
        async () => {
          const machine = machines.get(host);
          if (machine === undefined) throw new Error(`docs/operations.md:${line}: there is no host ${host}`);
          const input = from === null ? {} : { input: kept.get(from) ?? '' };
          // Capture only standard output, as a pipe would.
          const whole = into === null ? script : `{ ${script} } 2> /dev/null`;
          const said = await machine.must(`set -e\n${whole}`, { timeoutMs, ...input });
          if (into !== null) kept.set(into, said);
          process.stdout.write(said);
        },
        timeoutMs,
      );
    }
  },
);
