import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { runQueue } from '../../scripts/tests/queue.mjs';
import { filesOf } from '../../scripts/tests/suites.mjs';
import { testFiles } from '../../scripts/tests/tiers.mjs';
import { lookUp, readTimes, shardsOf, slowdownOf, withinBudget } from '../../scripts/tests/times.mjs';
import { packageRoot } from '../../src/native/load.ts';
import { releasedCommit } from '../system/upgrade/released.ts';

/** The name of a file states its times: test/TIER/SECONDS-CPU-ANYTHING. */
const timeOf = (file: string) => {
  const [seconds = 0, cpuSeconds = 0] = file.split('/')[2]!.split('-').map(Number);
  return { seconds, cpuSeconds };
};
const some = (count: number, name: string) => Array.from({ length: count }, (_, index) => `test/${name}-${index}`);

describe('the budget', () => {
  it('takes files in the order of their relevance until the cores are used up', () => {
    const files = some(10, 'system/60-60');
    expect(withinBudget(files, 120, timeOf, 2)).toEqual(files.slice(0, 4));
    expect(withinBudget(files, 120, timeOf, 4)).toEqual(files.slice(0, 8));
    expect(withinBudget(files, -5, timeOf, 2)).toEqual([]);
  });

  it('passes over a file that is too long, and adds up the tiers', () => {
    const files = ['test/system/200-1', 'test/system/70-1', 'test/packages/70-1', 'test/packages/30-1'];
    expect(withinBudget(files, 100, timeOf, 2)).toEqual(['test/system/70-1', 'test/packages/30-1']);
  });

  it('shrinks on a slow machine, but does not grow on a fast one', () => {
    const times = new Map([['a', { seconds: 240, cpuSeconds: 1 }]]);
    expect(slowdownOf([{ file: 'a', ms: 540_000 }], times)).toBe(2);
    expect(slowdownOf([{ file: 'a', ms: 100_000 }], times)).toBe(1);
    expect(slowdownOf([{ file: 'new', ms: 900_000 }], times)).toBe(1);
  });
});

describe('the queue', () => {
  async function play(files: string[], isInTime = (_: string) => true) {
    const ran: string[] = [];
    let [running, most] = [0, 0];
    const run = async (file: string) => {
      ran.push(file);
      most = Math.max(most, ++running);
      await turn();
      running -= 1;
    };
    await runQueue({ files, timeOf, cores: 2, isInTime, run });
    return { ran, most, running };
  }

  it.each([
    ['busy', 'system/60-60', 3],
    ['waiting', 'system/60-6', 6],
    ['timed', 'timed/60-6', 1],
  ])('runs as many %s files at once as the cores allow', async (_, name, most) => {
    expect(await play(some(9, name))).toEqual({ ran: some(9, name), most, running: 0 });
  });

  it('does not start a file for which the time has run out', async () => {
    const files = ['test/system/60-60', 'test/system/5-5'];
    expect((await play(files, (file) => timeOf(file).seconds < 10)).ran).toEqual(['test/system/5-5']);
  });
});

it('the recorded times name only files that exist', () => {
  const files = testFiles();
  expect([...readTimes().keys()].filter((file) => !files.includes(file))).toEqual([]);
});

const jobsOf = (name: string) => parse(readFileSync(join(packageRoot(), '.github/workflows', name), 'utf8')).jobs;

it('a release needs shards that together run each system test once', () => {
  const release = jobsOf('release.yml');
  expect([release.publish.needs, release.test.uses]).toEqual([['test', 'build'], './.github/workflows/test.yml']);
  const { steps, strategy } = jobsOf('test.yml').system;
  const count = Number(/npm run test:system -- --shard=\S+ matrix\.shard \S+\/(\d+)\s*$/.exec(steps.at(-1).run)?.[1]);
  const shards = shardsOf(filesOf('system', []), count, lookUp(readTimes()));
  const ran = strategy.matrix.shard.flatMap((number: number) => shards[number - 1]);
  expect(ran.sort()).toEqual(filesOf('system', []));
});

it('builds the package of the last release where the workflow builds the others', () => {
  expect(JSON.stringify(jobsOf('packages.yml'))).toContain(releasedCommit);
});
