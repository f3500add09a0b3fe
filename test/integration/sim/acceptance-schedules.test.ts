import { expect, it } from 'vitest';
import { hashJson } from '../../../src/base/canonical-json.ts';
import type { World } from '../../../src/sim/model.ts';
import { leaders, leadershipProblem, running } from '../../../src/sim/quiet.ts';
import { scheduleProblem } from '../../../src/sim/schedule-runs.ts';
import { mergeByStamp } from '../../../src/sim/scheduler.ts';
import { type Verwalters, verwalters } from '../../../src/sim/verwalters.ts';
import { simId, world } from '../../../src/sim/world.ts';
import { step } from '../../../src/verwalter/decide/step.ts';
import type { Schedule } from '../../../src/verwalter/schedule/schedule.ts';

// The guarantees for schedules, in virtual time, with verwalter's state machine in addition to the election.
const second = 1_000;

/** A schedule that node `maker` could have made, in which a user has chosen a version of web. */
function left(maker: number, timestamp: number): Schedule {
  const choice = { key: `left ${timestamp}`, role: 'web', version: `v${timestamp}` };
  const { data } = mergeByStamp([], [{ id: 1, value: choice }], timestamp);
  return { timestamp, hash: hashJson(data), origin: simId(maker), data };
}

function started(
  seed: number,
  nodes: number,
  disk: (index: number) => Schedule | null,
  serves: (index: number) => boolean = () => true,
): [World, Verwalters] {
  const beside = verwalters({ seed, disk, serves });
  beside.faults(false);
  const sim = world({ seed, nodes, companion: beside });
  for (const node of sim.nodes) sim.start(node.index);
  return [sim, beside];
}

const [oldest, middle, newest] = [left(0, 1_000), left(2, 2_000), left(4, 3_000)] as const;
const three = (index: number): Schedule => (index < 2 ? oldest : index < 4 ? middle : newest);

function firstRound(sim: World, beside: Verwalters, withinMs: number): readonly string[] {
  const { rounds } = beside.checker;
  if (sim.runUntil(() => rounds.length > 0, withinMs) === null) throw new Error('no round began');
  return rounds[0]?.parents ?? [];
}

it('a new leader merges the three schedules of five nodes, newest first, without duplicates', () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const [sim, beside] = started(seed, 5, three);
    expect(firstRound(sim, beside, 60 * second)).toEqual([newest.hash, middle.hash, oldest.hash]);
    sim.runUntil(() => scheduleProblem(beside, sim.nodes) === null, 60 * second);
    expect(scheduleProblem(beside, sim.nodes)).toBeNull();
  }
});

it('a body is fetched from another node if the first one fails', () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const [sim, beside] = started(seed, 5, three);
    sim.runUntil(() => leaders(sim).length > 0, 60 * second);
    // Crashes one of the two nodes with the middle schedule, but never the leader.
    sim.crash(leaders(sim)[0]?.index === 2 ? 3 : 2);
    expect(firstRound(sim, beside, 75 * second)).toContain(middle.hash);
  }
});

it('a body is given up within 75 s if its only holder does not answer', () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    // The node takes part in gossip, but does not answer requests for bodies.
    const [sim, beside] = started(seed, 5, three, (index) => index !== 4);
    sim.runUntil(() => leaders(sim).length > 0, 60 * second);
    if (leaders(sim)[0]?.index === 4) continue;
    const sinceMs = sim.nowMs();
    expect(firstRound(sim, beside, 76 * second)).not.toContain(newest.hash);
    expect(sim.nowMs() - sinceMs).toBeGreaterThan(70 * second);
  }
});

it('another node takes over when a leader had no successful round for 300 s, and the former one may lead again after 60 s', () => {
  for (let seed = 1; seed <= 3; seed += 1) {
    let broken: string | null = null;
    const beside = verwalters({
      seed,
      step: (state, event, env) =>
        event.kind === 'round-done' && state.settings.selfId === broken
          ? step(state, { kind: 'round-failed', round: event.round, error: 'broken here' }, env)
          : step(state, event, env),
    });
    beside.faults(false);
    const sim = world({ seed, nodes: 3, companion: beside });
    for (const node of sim.nodes) sim.start(node.index);
    sim.runUntil(() => scheduleProblem(beside, sim.nodes) === null, 60 * second);
    const [first] = leaders(sim);
    if (first === undefined) throw new Error('nobody leads');
    broken = first.id;
    const leads = (): boolean => first.state?.election.role.kind === 'leader';
    const gone = sim.runUntil(() => !leads(), 400 * second);
    expect(gone).toBeGreaterThan(290 * second);
    expect(gone).toBeLessThan(310 * second);
    expect(sim.runUntil(() => leaders(sim).length === 1, 6 * second)).not.toBeNull();
    // For sixty seconds it does not stand for election, even if another leader fails.
    const [other] = leaders(sim);
    if (other === undefined) throw new Error('nobody leads');
    expect(other).not.toBe(first);
    sim.runUntil(() => scheduleProblem(beside, sim.nodes) === null, 30 * second);
    expect(scheduleProblem(beside, sim.nodes)).toBeNull();
    sim.crash(other.index);
    sim.runTo(sim.nowMs() + 20 * second);
    expect(leads()).toBe(false);
  }
});

it('a new node that leads makes no schedule while other nodes have lost theirs', () => {
  const beside = verwalters({ seed: 1, hasLost: (index) => index !== 2 });
  const sim = world({ seed: 1, nodes: 3, companion: beside });
  for (const node of sim.nodes) sim.start(node.index);
  sim.runTo(3 * second);
  for (const index of [0, 1]) sim.tell(index, { kind: 'willing', willing: false });
  sim.runTo(120 * second);
  expect(leaders(sim).map((node) => [node.index, beside.of(node)?.state.loss])).toEqual([[2, 'stranded']]);
  expect(beside.checker.rounds).toEqual([]);
});

/** Blocks TCP to some nodes of a settled cluster, changes the schedule, and returns the leaders of five minutes. */
function leadersWithout(nodes: number, isBlocked: (index: number, leader: number) => boolean) {
  let first: number | null = null;
  const serves = (index: number): boolean => first === null || !isBlocked(index, first);
  const [sim, beside] = started(1, nodes, () => null, serves);
  sim.runUntil(() => scheduleProblem(beside, sim.nodes) === null, 60 * second);
  first = leaders(sim)[0]?.index ?? 0;
  const led = [first];
  for (let step = 0; step < 30; step += 1) {
    const leader = leaders(sim)[0]?.index;
    if (leader !== undefined && leader !== led.at(-1)) led.push(leader);
    if (leader !== undefined && step < 25)
      beside.act(sim, leader, { key: `${step}`, role: 'web', version: `v${step}` });
    sim.runTo(sim.nowMs() + 10 * second);
  }
  return { led, problem: scheduleProblem(beside, sim.nodes) };
}

it('a leader from which the majority cannot fetch steps down, and all nodes get schedules again', () => {
  const { led, problem } = leadersWithout(3, (index, leader) => index === leader);
  expect([led.length, problem]).toEqual([2, null]);
});

it('the leadership moves only once if no node can be fetched from, and not at all between two nodes', () => {
  expect([3, 2].map((nodes) => leadersWithout(nodes, () => true).led.length)).toEqual([2, 1]);
});

it('stamps increase from leader to leader, even if one clock was an hour ahead', () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const [sim, beside] = started(seed, 3, () => null);
    const stamps: number[] = [];
    const note = (): void => {
      const [leader] = leaders(sim);
      const known = leader === undefined ? null : beside.of(leader)?.state;
      if (known?.phase.kind !== 'leading' || !known.phase.made || known.lastKnown === null) return;
      if (known.lastKnown.timestamp !== stamps.at(-1)) stamps.push(known.lastKnown.timestamp);
    };
    const watch = (ms: number): void => {
      for (let passed = 0; passed < ms; passed += 500) {
        sim.runTo(sim.nowMs() + 500);
        note();
      }
    };
    watch(30 * second);
    const [ahead] = leaders(sim);
    if (ahead === undefined) throw new Error('nobody leads');
    ahead.skewMs += 3_600 * second;
    watch(15 * second);
    sim.crash(ahead.index);
    watch(45 * second);
    expect(leadershipProblem(running(sim))).toBeNull();
    expect(stamps.length).toBeGreaterThan(8);
    expect(stamps).toEqual([...stamps].sort((a, b) => a - b));
    expect((stamps.at(-1) ?? 0) - (stamps[0] ?? 0)).toBeGreaterThan(3_500 * second);
  }
});
