import { describe, expect, it } from 'vitest';
import { election } from '../../src/cluster/election/config.ts';
import { lan } from '../../src/cluster/gossip/config.ts';
import { peerView } from '../../src/cluster/views.ts';
import { acquaint } from '../../src/sim/acquainted.ts';
import { gossipOnly } from '../../src/sim/gossip-only.ts';
import type { World } from '../../src/sim/model.ts';
import { world } from '../../src/sim/world.ts';

/** With these numbers, clusters of more than 21 nodes rest, and otherwise make four probes a round. */
function cluster(nodes: number, allowMinority = false): World {
  const sim = world({
    seed: 3,
    nodes,
    machine: gossipOnly,
    clocksFromZero: true,
    weather: { loss: 0, duplication: 0, delayMs: [0.2, 2] },
    gossip: { ...lan, peersPerProbe: 5, maxProbesPerRound: 4 },
    election: { ...election, allowMinority },
  });
  acquaint(sim);
  return sim;
}

function probesPerSecond(sim: World): number {
  const sent = (): number => sim.nodes[0]?.state?.gossip.seq ?? 0;
  const before = sent();
  sim.runTo(sim.nowMs() + 10_000);
  return Math.round((sent() - before) / 10);
}

describe('gossip at rest', () => {
  it('slows down only in a large cluster that needs a majority', () => {
    expect([cluster(22), cluster(21), cluster(22, true)].map(probesPerSecond)).toEqual([1, 4, 4]);
  });

  it('detects a crash, probes at the full rate, and rests again', () => {
    const sim = cluster(30);
    sim.runTo(5_000);
    sim.crash(29);
    const isKnown = (): boolean => sim.nodes.slice(0, 29).every(({ state }) => state?.gossip.live === 28);
    expect(sim.runUntil(isKnown, 12_000)).not.toBeNull();
    expect(probesPerSecond(sim)).toBe(4);
    sim.runTo(sim.nowMs() + 60_000);
    expect(probesPerSecond(sim)).toBe(1);
  });

  it('shows silent living peers as fresh', () => {
    const shown = [cluster(22), cluster(21)].map(({ nodes }) => {
      const gossip = nodes[0]?.state?.gossip;
      return gossip && [...gossip.peers.values()].map((peer) => peerView(peer, gossip, 60_000, 0).freshness)[0];
    });
    expect(shown).toEqual(['fresh', 'prefail']);
  });
});
