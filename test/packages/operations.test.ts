import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { type Booted, cannotBoot } from './booted.ts';
import { bootInstalled } from './installed.ts';
import { blocksOf, nameMachine, runBlock, blockTimeoutMs as timeoutMs } from './manual.ts';
import { connectMachines } from './network.ts';

const blocks = blocksOf('docs/reference/operations.md');
const hosts = ['web1', 'web2', 'web3'] as const;

const reason = cannotBoot() ?? missingPrograms('ip');

describe.skipIf(skipped(reason === null, 'the commands of docs/reference/operations.md', reason ?? ''))(
  'the commands of docs/reference/operations.md, one after the other, on three hosts',
  () => {
    const machines = new Map<string, Booted>();
    const kept = new Map<string, string>();
    let remove = (): void => {};

    beforeAll(async () => {
      const all = await Promise.all(hosts.map(() => bootInstalled({ patient: true })));
      const network = connectMachines(`operations-${process.pid}`, all);
      remove = network.remove;
      for (const [index, machine] of all.entries()) {
        const name = hosts[index] ?? '';
        machines.set(name, machine);
        await nameMachine(machine, name, hosts);
      }
    }, timeoutMs);
    afterAll(async () => {
      await Promise.all([...machines.values()].map((machine) => machine.stop()));
      remove();
    }, timeoutMs);

    it('are marked in the page', () => expect(blocks.length).toBeGreaterThan(10));

    const step = story();

    for (const block of blocks) {
      const {
        line,
        script,
        hosts: [host = ''],
      } = block;
      step(
        `line ${line}, ${host}: ${script.split('\n')[0]}`,
        async () => {
          const machine = machines.get(host);
          if (machine === undefined) throw new Error(`docs/reference/operations.md:${line}: there is no host ${host}`);
          await runBlock(machine, block, kept);
        },
        timeoutMs,
      );
    }
  },
);
