import { describe, expect, it } from 'vitest';
import * as broken from '../../../src/sim/broken-verwalters.ts';
import { describeFailure, type RunOptions, runSeeds } from '../../../src/sim/runs.ts';
import { isThorough } from '../../support/thorough.ts';

describe('small clusters with their schedules under random faults', () => {
  it('keep all guarantees, and merge schedules that two leaders made separately, over many plans', () => {
    const count = isThorough ? 40 : 3;
    const { failures, steps } = runSeeds({ from: 1, count, schedules: true });
    expect(failures.map((failure) => describeFailure(failure, { schedules: true }))).toEqual([]);
    expect(steps).toBeGreaterThan(1_000 * count);
  });
});

/** The checker must detect each of these faults, otherwise it proves nothing. */
describe('a faulty verwalter is detected by the guarantee that it violates:', () => {
  const step = (stepVerwalter: NonNullable<RunOptions['stepVerwalter']>): RunOptions => ({ stepVerwalter });
  const mistakes: readonly (readonly [name: string, RunOptions, invariant: string])[] = [
    ['believesBodies', step(broken.believesBodies), 'only verified bodies of the leader are rendered'],
    ['missesTheLoss', step(broken.missesTheLoss), 'without a leader a node says that it is unstable'],
    ['goesBackAlone', step(broken.goesBackAlone), 'without a leader a node keeps its schedule'],
    ['doublesParents', step(broken.doublesParents), 'no parent comes twice'],
    ['oldestFirst', step(broken.oldestFirst), 'parents come newest first'],
    ['stampsByTheClock', step(broken.stampsByTheClock), 'a stamp is newer than its parents’'],
    ['answersUnseen', step(broken.answersUnseen), 'an accepted action is in a schedule or refused'],
    ['forgetsTheQueue', step(broken.forgetsTheQueue), 'an accepted action is in a schedule or refused'],
    ['neverFetches', step(broken.neverFetches), 'a quiet cluster holds one schedule'],
    ['seesNothingApart', step(broken.seesNothingApart), 'schedules made apart are merged'],
    ['takesOldStamps', step(broken.takesOldStamps), 'only verified bodies of the leader are rendered'],
    ['takesTheFirstParent', { decide: broken.takesTheFirstParent }, 'a person’s newest choice survives'],
  ];
  for (const [name, options, invariant] of mistakes) {
    it(`${name}: ${invariant}`, () => {
      let found: string | undefined;
      // At least one of forty different seeds must show the fault.
      for (let from = 1; from <= 40 && found === undefined; from += 1) {
        const [failure] = runSeeds({ from, count: 1, schedules: true, ...options }).failures;
        found = failure?.failure?.invariant;
      }
      expect(found).toBe(invariant);
    });
  }
});
