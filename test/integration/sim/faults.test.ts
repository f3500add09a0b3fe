import { describe, expect, it } from 'vitest';
import * as broken from '../../../src/sim/broken.ts';
import { describeFailure, runSeed, runSeeds } from '../../../src/sim/runs.ts';
import { isThorough } from '../../support/thorough.ts';

describe('small clusters under random faults', () => {
  it('keep all guarantees and become stable, over many plans of crashes, pauses, partitions and packet loss', () => {
    const count = isThorough ? 200 : 8;
    const { failures, slowestRest, steps } = runSeeds({ from: 1, count });
    expect(failures.map((failure) => describeFailure(failure))).toEqual([]);
    expect(steps).toBeGreaterThan(500 * count);
    process.stdout.write(
      `${count} plans, ${steps} steps: the slowest rest took ${slowestRest?.restMs} virtual ms (seed ${slowestRest?.seed})\n`,
    );
  });

  it('do the same thing again for the same seed', () => {
    const [once, again, other] = [runSeed(7), runSeed(7), runSeed(8)];
    expect(again).toEqual(once);
    expect(other.digest).not.toBe(once.digest);
  });
});

/** The checker must detect each of these faults, otherwise it proves nothing. */
describe('a faulty state machine is detected by the guarantee that it violates:', () => {
  const mistakes = [
    [broken.votesTwice, ['one vote per epoch']],
    // A node that leads without votes also lacks a majority that hears it.
    [broken.leadsWithoutQuorum, ['at most one leader per epoch', 'a leader holds a majority']],
    [broken.votesAtOnce, ['no vote in the first election interval']],
    [broken.keepsLeading, ['a leader holds a majority']],
    [broken.neverGivesUp, ['a minority has no leader', 'a majority that can talk has a leader in time']],
    [broken.neverAsks, ['a majority that can talk has a leader in time']],
    [broken.forgetsItsEpoch, ['epochs never fall']],
    [broken.followsWhoAsks, ['who is followed was elected']],
    [broken.meetsItself, ['no node is its own peer']],
    [broken.speaksForOthers, ['only a node itself raises its incarnation']],
    [broken.neverObjects, ['a healed cluster comes to rest']],
  ] as const;
  for (const [step, [invariant, ...others]] of mistakes) {
    it(`${step.name}: ${invariant}`, () => {
      const { failures } = runSeeds({ from: 1, count: 30, step, restWithinMs: 30_000 });
      const found = new Set(failures.map(({ failure }) => failure?.invariant));
      expect(found).toContain(invariant);
      expect([...found].filter((each) => each !== invariant && !others.includes(each as never))).toEqual([]);
    });
  }
});
