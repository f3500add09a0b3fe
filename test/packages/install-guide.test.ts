import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { type Booted, boot, cannotBoot, repository } from './booted.ts';
import { connectMachines } from './network.ts';
import { debianPackage } from './place.ts';

/**
 * A block of docs/reference/install.md that starts with ```sh run. With `until WORD` it is repeated until its output contains the
 * word.
 */
interface Block {
  readonly line: number;
  readonly script: string;
  readonly until: string | null;
}

const timeoutMs = 240_000;

const page = join(repository, 'docs/reference/install.md');
const blocks: readonly Block[] = [...readFileSync(page, 'utf8').matchAll(/^```sh run(.*)\n([\s\S]*?)^```$/gm)].map(
  ({ index, 1: mode = '', 2: script = '' }) => ({
    line: readFileSync(page, 'utf8').slice(0, index).split('\n').length,
    script,
    until: /^ until (\S+)$/.exec(mode)?.[1] ?? null,
  }),
);

const reason = cannotBoot();

describe.skipIf(skipped(reason === null, 'the commands of docs/reference/install.md', reason ?? ''))(
  'the commands of docs/reference/install.md, one after the other, on a fresh Debian',
  () => {
    let machine: Booted;
    let network: ReturnType<typeof connectMachines>;
    beforeAll(async () => {
      machine = await boot();
      network = connectMachines(`guide-${process.pid}`, [machine]);
      machine.copyIn(debianPackage(), `/root/${basename(debianPackage())}`);
    });
    afterAll(async () => {
      await machine?.stop();
      network?.remove();
    });

    it('are marked in the page', () => expect(blocks.length).toBeGreaterThan(5));

    const step = story();

    // quickstart.test.ts runs the block of the demonstration with the same package, as an ordinary user.
    const chosen = blocks.filter(({ script }) => script !== 'stellwerk quickstart --check\n');
    for (const { line, script, until } of chosen) {
      step(
        `line ${line}: ${script.split('\n').find((each) => !each.startsWith('#'))}`,
        async () => {
          const whole = `set -e; cd /root\n${script}`;
          const said =
            until === null
              ? await machine.must(whole, { timeoutMs })
              : await machine.until(`all=$(${whole}); echo "$all"; case $all in *${until}*) ;; *) exit 1;; esac`);
          process.stdout.write(said);
        },
        timeoutMs,
      );
    }

    step('leave neither program nor process behind', async () => {
      expect(await machine.run('ls -d /usr/lib/stellwerk /usr/bin/stellwerk /var/lib/verwalter 2>/dev/null')).toEqual({
        code: 2,
        output: '',
      });
      expect((await machine.run('ps -eo args | grep -E "[s]tellwerk|[k]not"')).output).toBe('');
    });
  },
);
