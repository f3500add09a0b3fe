import { describe, expect, it } from 'vitest';
import { election } from '../../src/cluster/election/config.ts';
import { lan } from '../../src/cluster/gossip/config.ts';
import { type NodeEvent, nodeSleepsUntilMs, nodeWakeMs, startNode, stepNode } from '../../src/cluster/node.ts';
import { electionView } from '../../src/cluster/views.ts';

/** A node that sleeps as long as the shell lets it. */
function loneNode() {
  let nowMs = 0;
  const env = () => ({ nowMs, wallMs: nowMs, random: () => 0.5 });
  const self = { id: 'a'.repeat(32), hostname: 'a', name: 'a', version: '1', addr: '10.0.0.1:8379', otherAddrs: [] };
  let state = startNode({ self, life: 1, seeds: [], gossip: lan, election }, env());
  const step = (event: NodeEvent) => {
    const result = stepNode(state, event, env());
    state = result.state;
    return result.effects;
  };
  const sleep = () => {
    const before = nowMs;
    nowMs = nodeSleepsUntilMs(state, nowMs);
    return { ms: nowMs - before, effects: step({ kind: 'tick' }) };
  };
  for (let turn = 0; turn < 100 && state.election.role.kind !== 'leader'; turn++) {
    expect(nodeSleepsUntilMs(state, nowMs)).toBe(nodeWakeMs(state));
    sleep();
  }
  return { step, sleep, election: () => state.election, viewIn: (ms: number) => electionView(state, nowMs + ms, 0) };
}

describe('the only node of a cluster', () => {
  it('stays the leader of its epoch while it sleeps through its heartbeats', () => {
    const node = loneNode();
    const { epoch } = node.election();
    for (let turn = 0; turn < 5; turn++) expect(node.sleep()).toEqual({ ms: 5_000, effects: [] });
    expect(node.election()).toMatchObject({ epoch, role: { kind: 'leader' } });
  });

  it('does not look stale meanwhile', () => {
    expect(loneNode().viewIn(4_000)).toMatchObject({ peersAreFresh: true, endsInMs: 0 });
  });

  it('wakes in time to contact a new host', () => {
    const node = loneNode();
    node.step({ kind: 'add-host', addr: '10.0.0.2:8379' });
    expect(node.sleep()).toMatchObject({ ms: 100, effects: [{ kind: 'send', addr: '10.0.0.2:8379' }] });
  });
});
