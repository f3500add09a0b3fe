import { describe, expect, it } from 'vitest';
import * as broken from '../../src/sim/broken.ts';
import type { StepNode } from '../../src/sim/model.ts';
import { calm } from '../../src/sim/network.ts';
import { leaders, leadershipProblem } from '../../src/sim/quiet.ts';
import { runRemovals } from '../../src/sim/removals.ts';
import { simId, world } from '../../src/sim/world.ts';

const runs = Number(process.env.STELLWERK_SIM_RUNS ?? 40);

describe('clusters from which nodes are removed, and to which they return, under random faults', {
  timeout: 600_000,
}, () => {
  it('never have two leaders, and the remaining nodes elect one', () => {
    const results = Array.from({ length: runs }, (_, index) => runRemovals(index + 1));
    expect(results.flatMap(({ seed, failure }) => (failure === null ? [] : [`${seed}: ${failure.message}`]))).toEqual(
      [],
    );
    const sum = (what: 'removed' | 'returned' | 'refused') => results.reduce((all, result) => all + result[what], 0);
    expect(sum('removed')).toBeGreaterThan(runs);
    expect(sum('returned')).toBeGreaterThan(runs / 2);
    expect(sum('refused')).toBeGreaterThan(runs / 2);
  });
});

// In these runs a node is away until all others that it knows were removed.
it.each([5415, 5536, 5603])(
  'a node that knows only removed nodes does not lead alone, but finds the others (%d)',
  (seed) => {
    expect(runRemovals(seed, { nodes: { from: 3, to: 9 } }).failure).toBeNull();
  },
);

/** Seven nodes: four learn that two are removed while the fifth is away with these two. Then one of the four joins them. */
function withStaleCandidate(step?: StepNode) {
  const sim = world({ seed: 5, nodes: 7, weather: calm, remembers: true, ...(step === undefined ? {} : { step }) });
  for (const { index } of sim.nodes) sim.start(index);
  expect(sim.runUntil(() => leadershipProblem(sim.nodes) === null, 30_000)).not.toBeNull();
  sim.net.groups = [0, 0, 0, 0, 1, 1, 1];
  sim.runTo(sim.nowMs() + 15_000);
  const forgotten = { ids: new Set([simId(5), simId(6)]), version: 3 };
  for (const index of [0, 1, 2, 3]) sim.tell(index, { kind: 'forgotten', forgotten });
  sim.net.groups = [0, 0, 0, 1, 1, 1, 1];
  let max = 0;
  for (let second = 0; second < 40; second += 1) {
    sim.runTo(sim.nowMs() + 1_000);
    // A former leader takes up to 4 s to notice that it is alone.
    if (second > 5) max = Math.max(max, leaders(sim).length);
  }
  return max;
}

it('a node does not vote for a candidate that counts removed nodes', () => {
  expect(withStaleCandidate()).toBe(1);
  expect(withStaleCandidate(broken.votesForOutdated)).toBe(2);
});

it('of four nodes that lost two, the others have a leader again once one of the lost is removed', () => {
  const sim = world({ seed: 3, nodes: 4, weather: calm });
  for (const { index } of sim.nodes) sim.start(index);
  expect(sim.runUntil(() => leadershipProblem(sim.nodes) === null, 30_000)).not.toBeNull();
  sim.crash(2);
  sim.crash(3);
  sim.runTo(sim.nowMs() + 60_000);
  expect(leaders(sim)).toEqual([]);
  for (const index of [0, 1]) {
    sim.tell(index, { kind: 'forgotten', forgotten: { ids: new Set([simId(3)]), version: 2 } });
  }
  const rest = sim.nodes.slice(0, 2);
  expect(sim.runUntil(() => leadershipProblem(rest) === null, 15_000)).not.toBeNull();
});
