import { expect, it } from 'vitest';
import { restProblem } from '../../src/sim/quiet.ts';
import { world } from '../../src/sim/world.ts';

it.each([1, 2, 3, 4, 5, 6])('a node that sends but hears nothing is declared dead, with the seed %i', (seed) => {
  const sim = world({ seed, nodes: 3 });
  for (const node of sim.nodes) sim.start(node.index);
  expect(sim.runUntil(() => restProblem(sim) === null, 60_000)).not.toBeNull();
  const deaf = sim.nodes[seed % 3]!;
  sim.net.deaf.add(deaf.index);
  const isDead = () =>
    sim.nodes.every((node) => node === deaf || node.state?.gossip.peers.get(deaf.id)?.record.liveness === 'dead');
  expect(sim.runUntil(isDead, 20_000)).not.toBeNull();
});
