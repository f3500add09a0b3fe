import { eventQueue } from '../src/base/event-queue.ts';
import { seeded } from '../src/base/random.ts';
import type { NodeState } from '../src/cluster/node.ts';
import { acquaint } from '../src/sim/acquainted.ts';
import { rough } from '../src/sim/network.ts';
import { world } from '../src/sim/world.ts';
import { type BenchRow, benchRow, median } from './row.ts';

/** Virtual time. Each of a thousand nodes takes about thirty steps a second. */
const sizes = [
  { nodes: 5, virtualMs: 600_000, rounds: 5 },
  { nodes: 101, virtualMs: 15_000, rounds: 3 },
  { nodes: 1_000, virtualMs: 1_000, rounds: 1 },
] as const;
/** By then there is a leader. */
const warmUpMs = 12_000;
/** Larger clusters skip the warm-up, because only gossip and the first steps of the election are measured. */
const maxWarmNodes = 101;

interface Run {
  readonly seconds: number;
  readonly steps: number;
}

function simulate(nodes: number, virtualMs: number, checked: boolean, seed: number): Run {
  const sim = world({ seed, nodes, weather: rough, clocksFromZero: true, checked });
  acquaint(sim);
  if (nodes <= maxWarmNodes) sim.runTo(warmUpMs);
  const before = sim.stats().steps;
  const seconds = processorTime(() => sim.runTo(sim.nowMs() + virtualMs));
  return { seconds, steps: sim.stats().steps - before };
}

/**
 * Sends as many events through the same queue with the same random numbers, but without state machines. This is the
 * cost of the simulated world itself.
 */
function bareLoop(nodes: number, virtualMs: number, steps: number, seed: number): number {
  const random = seeded(seed);
  const queue = eventQueue<{ readonly node: number; readonly state: NodeState | null }>();
  const states: (NodeState | null)[] = Array.from({ length: nodes }, () => null);
  const everyMs = (virtualMs * nodes) / steps;
  for (let node = 0; node < nodes; node += 1) queue.push(random() * everyMs, { node, state: null });
  let seen = 0;
  return processorTime(() => {
    for (let left = steps; left > 0; left -= 1) {
      const entry = queue.pop();
      if (entry === null) throw new Error('nothing is left to happen');
      states[entry.item.node] = entry.item.state;
      seen += 1;
      queue.push(entry.atMs + random() * 2 * everyMs, { node: Math.floor(random() * nodes), state: null });
    }
    if (seen !== steps) throw new Error(`${seen} of ${steps} happened`);
  });
}

function processorTime(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1e6;
}

/**
 * Simulated node-hours per second on one core, with and without checking invariants, compared with an event queue
 * without state machines.
 */
export async function measure(): Promise<readonly BenchRow[]> {
  const rows: BenchRow[] = [];
  for (const { nodes, virtualMs, rounds } of sizes) {
    const hours = (nodes * virtualMs) / 3_600_000;
    const seeds = Array.from({ length: rounds }, (_, index) => index + 1);
    const runs = seeds.map((seed) => {
      const checked = simulate(nodes, virtualMs, true, seed);
      const unchecked = simulate(nodes, virtualMs, false, seed);
      return { checked, unchecked, bare: bareLoop(nodes, virtualMs, unchecked.steps, seed) };
    });
    const of = (pick: (run: (typeof runs)[number]) => number): number => median(runs.map(pick));
    const [checked, unchecked] = [of((run) => run.checked.seconds), of((run) => run.unchecked.seconds)];
    const bench = 'sim';
    rows.push(
      benchRow({
        bench,
        figure: `${nodes} nodes, every step looked at`,
        unit: 'node-hours/s',
        value: hours / checked,
        peer: 'the same not looked at',
        peerValue: hours / unchecked,
      }),
      benchRow({
        bench,
        figure: `${nodes} nodes, not looked at`,
        unit: 'µs/step',
        value: of((run) => (run.unchecked.seconds / run.unchecked.steps) * 1e6),
        peer: 'the same queue without machines',
        peerValue: of((run) => (run.bare / run.unchecked.steps) * 1e6),
      }),
      benchRow(
        {
          bench,
          figure: `${nodes} nodes, processor time of a virtual second`,
          unit: 's',
          value: checked / (virtualMs / 1_000),
          peer: 'that second itself',
          peerValue: 1,
        },
        nodes < 1_000 ? { maxRatio: 1 } : undefined,
      ),
    );
  }
  return rows;
}
