import { describe, expect, it } from 'vitest';
import { election } from '../../../src/cluster/election/config.ts';
import { stepNode } from '../../../src/cluster/node.ts';
import { acquaint } from '../../../src/sim/acquainted.ts';
import type { SimNode, World, WorldOptions } from '../../../src/sim/model.ts';
import { calm, rough } from '../../../src/sim/network.ts';
import { leaders, leadershipProblem, restProblem, running } from '../../../src/sim/quiet.ts';
import { world } from '../../../src/sim/world.ts';

// The guarantees of the election, in virtual time, with the packet loss, delay and duplication of `rough`.
const second = 1_000;
/** Runs of tests that measure a share of runs; use 1000 for a precise result. */
const runs = Number(process.env.STELLWERK_SIM_RUNS ?? 100);
/** Virtual minutes with a thousand nodes. An hour takes several hours to compute. */
const minutesOfThousand = Number(process.env.STELLWERK_SIM_MINUTES ?? 0);

function started(options: Partial<WorldOptions> & { seed: number; nodes: number }): World {
  const sim = world(options);
  for (const node of sim.nodes) sim.start(node.index);
  return sim;
}

function settle(sim: World, withinMs: number, problem: () => string | null): number {
  const took = sim.runUntil(() => problem() === null, withinMs);
  if (took === null) throw new Error(`seed ${sim.options.seed}, ${withinMs / second} s: ${problem()}`);
  return took;
}

function settled(options: Parameters<typeof started>[0]): World {
  const sim = started(options);
  settle(sim, 60 * second, () => restProblem(sim));
  return sim;
}

function leaderOf(sim: World): SimNode {
  const [leader, ...more] = leaders(sim);
  if (leader === undefined || more.length > 0) throw new Error(`${more.length + (leader ? 1 : 0)} lead`);
  return leader;
}

const leads = (node: SimNode): boolean => node.state?.election.role.kind === 'leader';
const epochOf = (node: SimNode): number => node.state?.election.epoch ?? -1;
const electionsOf = (sim: World): number =>
  running(sim).reduce((sum, node) => sum + (node.state?.election.counts.elections ?? 0), 0);
const seeds = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

/** Separates the leader (or, with `without`, two other nodes) from the rest. */
function cutOff(sim: World, alone: readonly SimNode[]): void {
  sim.net.groups = sim.nodes.map((node) => (alone.includes(node) ? 1 : 0));
}

it('three nodes started together have exactly one leader in 12 s, in one epoch everywhere', () => {
  for (const seed of seeds(runs)) {
    const sim = started({ seed, nodes: 3 });
    sim.runTo(12 * second);
    expect([seed, leadershipProblem(sim.nodes)]).toEqual([seed, null]);
    expect(new Set(sim.nodes.map(epochOf)).size).toBe(1);
  }
});

it(`a killed leader is replaced within 6 s in 99 % of ${runs} runs`, () => {
  const times = seeds(runs).map((seed) => {
    const sim = settled({ seed, nodes: 3 + (seed % 5) });
    sim.runTo(sim.nowMs() + seed * 37);
    sim.crash(leaderOf(sim).index);
    return settle(sim, 60 * second, () => leadershipProblem(running(sim)));
  });
  times.sort((a, b) => a - b);
  const inTime = times.filter((ms) => ms <= 6 * second).length;
  process.stdout.write(`leader killed: median ${times[runs >> 1]} ms, worst ${times.at(-1)} ms of ${runs} runs\n`);
  expect(inTime / runs).toBeGreaterThanOrEqual(0.99);
});

describe('two nodes cut off from one', () => {
  it('have a leader, and the single node never has one', () => {
    for (const seed of seeds(20)) {
      const sim = settled({ seed, nodes: 3 });
      // Either the leader or a follower.
      const alone = seed % 2 === 0 ? leaderOf(sim) : (sim.nodes.find((node) => !leads(node)) as SimNode);
      const two = sim.nodes.filter((node) => node !== alone);
      cutOff(sim, [alone]);
      settle(sim, 12 * second, () => leadershipProblem(two));
      sim.runTo(sim.nowMs() + 12 * second);
      for (let step = 0; step < 100; step += 1) {
        sim.runTo(sim.nowMs() + second);
        expect(['starting', 'asking']).toContain(alone.state?.election.role.kind);
        expect(leadershipProblem(two)).toBeNull();
      }
    }
  });

  it('both parts have one within 85 s if minorities may lead', () => {
    for (const seed of seeds(20)) {
      const sim = settled({ seed, nodes: 3, election: { allowMinority: true } });
      const alone = seed % 2 === 0 ? leaderOf(sim) : (sim.nodes.find((node) => !leads(node)) as SimNode);
      const two = sim.nodes.filter((node) => node !== alone);
      cutOff(sim, [alone]);
      const first = settle(sim, 12 * second, () => leadershipProblem(two));
      settle(sim, 85 * second - first, () =>
        leads(alone) ? null : `the lone one is ${alone.state?.election.role.kind}`,
      );
    }
  });

  it('have a common leader within 10 s after the partition ends', () => {
    for (const seed of seeds(20)) {
      const sim = settled({ seed, nodes: 3, election: { allowMinority: seed % 2 === 0 } });
      const alone = sim.nodes[seed % 3] as SimNode;
      cutOff(sim, [alone]);
      sim.runTo(sim.nowMs() + 100 * second);
      sim.net.groups = null;
      settle(sim, 10 * second, () => leadershipProblem(sim.nodes));
    }
  });
});

it('two leaders of one epoch that meet both step down, and one is elected in a later epoch', () => {
  let met = 0;
  for (const seed of seeds(20)) {
    const sim = settled({ seed, nodes: 4, election: { allowMinority: true } });
    cutOff(sim, sim.nodes.slice(0, 2));
    const halves = [sim.nodes.slice(0, 2), sim.nodes.slice(2)];
    settle(sim, 100 * second, () => leadershipProblem(halves[0] ?? []) ?? leadershipProblem(halves[1] ?? []));
    const epochs = sim.nodes.filter(leads).map(epochOf);
    if (epochs[0] !== epochs[1]) continue;
    met += 1;
    sim.net.groups = null;
    settle(sim, 10 * second, () => leadershipProblem(sim.nodes));
    expect(epochOf(leaderOf(sim))).toBeGreaterThan(epochs[0] ?? 0);
  }
  expect(met).toBeGreaterThan(5);
});

it('a node that receives nothing but can send disturbs no leader in ten minutes', () => {
  for (const seed of seeds(3)) {
    const sim = settled({ seed, nodes: 5 });
    const leader = leaderOf(sim);
    const epoch = epochOf(leader);
    sim.net.deaf.add(sim.nodes.find((node) => !leads(node))?.index ?? 0);
    sim.runTo(sim.nowMs() + 600 * second);
    expect([leads(leader), epochOf(leader)]).toEqual([true, epoch]);
  }
});

it('a leader without a list of peers from its monitoring steps down within 2 s, and others elect a new one', () => {
  for (const seed of seeds(20)) {
    const silent = new Map<string, number | null>();
    const sim = settled({
      seed,
      nodes: 3,
      step: (state, event, env) => {
        const peersMs = silent.get(state.election.id);
        if (peersMs === undefined) return stepNode(state, event, env);
        const frozen = { ...state, nextPeersMs: Number.POSITIVE_INFINITY, election: { ...state.election, peersMs } };
        return stepNode(frozen, event, env);
      },
    });
    const leader = leaderOf(sim);
    silent.set(leader.id, leader.state?.election.peersMs ?? null);
    settle(sim, 2 * second, () => (leads(leader) ? 'it leads' : null));
    const others = sim.nodes.filter((node) => node !== leader);
    settle(sim, 6 * second, () => leadershipProblem(others));
  }
});

it('a leader that stalls for a second stays the leader, whenever the stall begins', () => {
  const sim = settled({ seed: 1, nodes: 3, weather: calm });
  const leader = leaderOf(sim);
  const before = leader.state?.election.counts;
  for (let turn = 0; turn < 20; turn++) {
    sim.pause(leader.index, 1_050);
    sim.runTo(sim.nowMs() + 3 * second + turn * 53);
    expect(leader.state?.election.counts, `stall ${turn}`).toEqual(before);
  }
  expect(leads(leader)).toBe(true);
});

it('a clock one hour ahead, of a follower or of the leader, starts no election', () => {
  for (const seed of seeds(10)) {
    const sim = settled({ seed, nodes: 3 });
    const leader = leaderOf(sim);
    const elections = electionsOf(sim);
    const node = seed % 2 === 0 ? leader : sim.nodes.find((other) => other !== leader);
    if (node !== undefined) node.skewMs += 3_600 * second;
    sim.runTo(sim.nowMs() + 60 * second);
    expect(electionsOf(sim)).toBe(elections);
    expect(leaderOf(sim)).toBe(leader);
  }
});

const many = minutesOfThousand > 0 ? { nodes: 1_000, seconds: minutesOfThousand * 60 } : { nodes: 50, seconds: 60 };

it(`${many.nodes} nodes keep their leader for ${many.seconds} s while a twentieth of all packets is lost`, {
  timeout: 12 * 3_600_000,
}, () => {
  const sim = world({ seed: 13, nodes: many.nodes, weather: { ...rough, loss: 0.05 }, clocksFromZero: true });
  acquaint(sim);
  sim.runTo(election.startMs + 2 * election.intervalMs[1]);
  settle(sim, 30 * second, () => leadershipProblem(sim.nodes));
  const leader = leaderOf(sim);
  const until = sim.nowMs() + many.seconds * second;
  while (sim.nowMs() < until) {
    sim.runTo(sim.nowMs() + 10 * second);
    expect([sim.nowMs(), leads(leader)]).toEqual([sim.nowMs(), true]);
  }
  expect(electionsOf(sim)).toBeLessThan(3);
});
