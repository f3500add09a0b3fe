import { type Random, seeded } from '../base/random.ts';
import { quorum } from '../cluster/election/quorum.ts';
import type { Forgotten } from '../cluster/forgotten.ts';
import { apply, calmDown, randomPlan } from './faults.ts';
import { InvariantBroken } from './invariants.ts';
import type { Companion, SimNode, StepNode, World } from './model.ts';
import { rough } from './network.ts';
import { leaders, leadershipProblem, running } from './quiet.ts';
import { type Sizes, sizeOf } from './sizes.ts';
import { world } from './world.ts';

/** The record of one node in the shared records: whether it is removed, since which version. */
type Records = ReadonlyMap<string, { readonly at: number; readonly removed: boolean; readonly remaining: number }>;

export interface RemovalOptions {
  readonly nodes?: Sizes;
  readonly forMs?: number;
  readonly step?: StepNode;
  /** False: nodes are removed even if too few can be told, as with `--without-majority`. Default true. */
  readonly asksMajority?: boolean;
}

export interface RemovalResult {
  readonly seed: number;
  readonly failure: { readonly invariant: string; readonly message: string } | null;
  readonly removed: number;
  readonly returned: number;
  /** Removals that were refused because too few nodes could be told. */
  readonly refused: number;
  readonly steps: number;
  /** Number of pairs of leaders of one epoch that the protocol allows, by reason. */
  readonly allowed: Readonly<Record<string, number>>;
}

/** How often two random nodes compare their records. */
const compareMs = 5_000;
/** The lease of a leader, its heartbeat, the longest delay of packets and that of slow nodes. */
const maxBothMs = 3_000 + 500 + 5_000 + 700;
/** The longest time after the faults until the remaining nodes have a leader. */
const restMs = 45_000;

/**
 * Removes nodes from a cluster and takes them back, under random faults. A removal follows the rules of `stellwerk
 * forget`: the node that performs it first compares its records with all nodes that it reaches, and gives up if these
 * are no majority. Nodes keep their records and the list of the others over a crash.
 */
export function runRemovals(seed: number, options: RemovalOptions = {}): RemovalResult {
  const random = seeded(seed ^ 0xf0e9e7);
  const forMs = options.forMs ?? 90_000;
  const nodes = sizeOf(seed, options.nodes ?? { from: 3, to: 7 });
  const records: Records[] = Array.from({ length: nodes }, () => new Map());
  const counts = { removed: 0, returned: 0, refused: 0 };

  const learn = (sim: World, node: SimNode, news: Records): void => {
    const own = records[node.index] as Records;
    const merged = new Map(own);
    for (const [id, record] of news) if (record.at > (own.get(id)?.at ?? 0)) merged.set(id, record);
    if ([...merged].every(([id, { at }]) => own.get(id)?.at === at)) return;
    records[node.index] = merged;
    sim.tell(node.index, { kind: 'forgotten', forgotten: listOf(merged) });
    for (const { id, addr } of sim.nodes) {
      if (merged.get(id)?.removed !== true) sim.tell(node.index, { kind: 'add-host', addr });
    }
  };
  const compare = (sim: World, a: SimNode, b: SimNode): boolean => {
    if (a === b || !talk(sim, a, b)) return false;
    const [ofA, ofB] = [records[a.index] as Records, records[b.index] as Records];
    learn(sim, a, ofB);
    learn(sim, b, ofA);
    return true;
  };
  const companion: Companion = {
    started(sim, node) {
      const own = records[node.index] as Records;
      if (own.size > 0) sim.tell(node.index, { kind: 'forgotten', forgotten: listOf(own) });
    },
    stepped(sim, node, effects) {
      for (const effect of effects) {
        if (effect.kind !== 'outdated') continue;
        const other = sim.nodes.find(({ id }) => id === effect.id) as SimNode;
        sim.at(sim.nowMs() + 1 + random() * 200, () => compare(sim, node, other));
      }
    },
  };
  const sim = world({
    seed,
    nodes,
    companion,
    remembers: true,
    ...(options.step === undefined ? {} : { step: options.step }),
  });

  const change = (): void => {
    const by = any(random, running(sim));
    const target = any(random, sim.nodes);
    if (by === undefined || target === undefined || by === target || by.pausedUntilMs > sim.nowMs()) return;
    const reached = sim.nodes.filter((other) => compare(sim, by, other));
    const known = records[by.index] as Records;
    const removed = known.get(target.id)?.removed === true;
    const size = nodes - [...known.values()].filter((record) => record.removed).length;
    const members = [by, ...reached].filter(({ id }) => known.get(id)?.removed !== true);
    if (listOf(known).ids.has(by.id) || (!removed && size <= 1)) return;
    if (options.asksMajority !== false && members.length < quorum(size + (removed ? 1 : 0))) {
      counts.refused += 1;
      return;
    }
    counts[removed ? 'returned' : 'removed'] += 1;
    learn(sim, by, new Map([[target.id, { at: listOf(known).version + 1, removed: !removed, remaining: size - 1 }]]));
    // Some of them learn it only later, as after a lost connection.
    for (const other of reached) sim.at(sim.nowMs() + random() * 500, () => compare(sim, by, other));
  };

  let failure: RemovalResult['failure'] = null;
  try {
    for (const { index } of sim.nodes) sim.start(index);
    // Before nodes are removed, all must know each other.
    awaitThat(sim, 'nodes that start together meet', () =>
      running(sim).every(({ state }) => state?.gossip.peers.size === nodes - 1),
    );
    const fromMs = sim.nowMs();
    apply(sim, randomPlan(seed, nodes, fromMs, fromMs + forMs));
    for (let atMs = fromMs; atMs < fromMs + forMs; atMs += 500 + random() * 8_000) sim.at(atMs, change);
    for (let atMs = fromMs; atMs < fromMs + forMs + restMs; atMs += compareMs) {
      sim.at(atMs, () => void compare(sim, any(random, sim.nodes) as SimNode, any(random, sim.nodes) as SimNode));
    }
    watchLeaders(sim, fromMs + forMs);
    sim.runTo(fromMs + forMs);
    calmDown(sim, rough);
    // Nodes that meet again compare their records.
    for (const node of sim.nodes)
      for (const other of sim.nodes) sim.at(sim.nowMs() + 1_000, () => void compare(sim, node, other));
    const members = (): SimNode[] => {
      const newest = records.reduce((a, b) => (listOf(a).version >= listOf(b).version ? a : b));
      return running(sim).filter(({ id }) => newest.get(id)?.removed !== true);
    };
    awaitThat(sim, 'the remaining nodes have a leader', () => leadershipProblem(members()) === null);
    awaitThat(sim, 'removed nodes have no leader', () => {
      const remaining = members();
      return running(sim).every((node) => remaining.includes(node) || !hasLeader(node));
    });
  } catch (error) {
    if (!(error instanceof InvariantBroken)) throw error;
    failure = { invariant: error.invariant, message: error.message };
  }
  return { seed, failure, ...counts, steps: sim.stats().steps, allowed: Object.fromEntries(sim.checker.allowed) };
}

/** Two nodes may lead only for a moment: until the former leader notices that its majority has left it. */
function watchLeaders(sim: World, untilMs: number): void {
  let aloneMs = sim.nowMs();
  const look = (): void => {
    const nowMs = sim.nowMs();
    const leading = leaders(sim).filter(({ pausedUntilMs }) => pausedUntilMs + maxBothMs < nowMs);
    if (leading.length < 2) aloneMs = nowMs;
    if (nowMs - aloneMs > maxBothMs) {
      const who = leading.map(({ index, state }) => `node ${index} in epoch ${state?.election.epoch}`).join(', ');
      throw new InvariantBroken('two nodes do not lead side by side', nowMs, who);
    }
    if (nowMs < untilMs) sim.at(nowMs + 250, look);
  };
  look();
}

function hasLeader({ state }: SimNode): boolean {
  return state?.election.role.kind === 'leader' || state?.election.role.kind === 'follower';
}

function listOf(records: Records): Forgotten {
  const ids = new Set([...records].filter(([, { removed }]) => removed).map(([id]) => id));
  const version = Math.max(1, ...[...records.values()].map(({ at }) => at));
  const [newest] = [...records.values()].filter(({ removed }) => removed).sort((a, b) => b.at - a.at);
  return { ids, version, ...(newest === undefined ? {} : { remaining: newest.remaining }) };
}

/** Whether a request between them would be answered. */
function talk({ net, nowMs }: World, a: SimNode, b: SimNode): boolean {
  if (net.groups !== null && net.groups[a.index] !== net.groups[b.index]) return false;
  if (net.cut.has(`${a.index}>${b.index}`) || net.cut.has(`${b.index}>${a.index}`)) return false;
  return [a, b].every(
    (node) =>
      node.state !== null && node.pausedUntilMs <= nowMs() && !net.deaf.has(node.index) && !net.mute.has(node.index),
  );
}

function any<T>(random: Random, all: readonly T[]): T | undefined {
  return all[Math.floor(random() * all.length)];
}

function awaitThat(sim: World, what: string, holds: () => boolean): void {
  if (sim.runUntil(holds, restMs) === null) throw new InvariantBroken(what, sim.nowMs(), `not within ${restMs} ms`);
}
