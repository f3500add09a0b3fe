import type { StepClock } from '../base/clock.ts';
import { stillRemembered } from './election/quorum.ts';
import { addressesOf } from './gossip/addresses.ts';
import type { Memory } from './memory.ts';
import type { NodeState } from './node.ts';

/** A changing cluster has several updates a second, so the file is written only after a pause. */
const rememberAfterMs = 2_000;

/** Stores the addresses and the number of the other nodes for the next start. */
export function peerRememberer(memory: Memory, state: () => NodeState, clock: StepClock) {
  const startedMs = clock.nowMs();
  let timer: NodeJS.Timeout | undefined;

  function remember(): Promise<void> {
    clearTimeout(timer);
    timer = undefined;
    const { gossip, election } = state();
    const peers = [...gossip.peers.values()];
    // First addresses come first, so that a truncated list still has every node.
    const others = peers.flatMap((peer) => addressesOf(peer).slice(1));
    // Until this node has met the nodes of its former life, the stored number is still the best one.
    const known = gossip.peers.size;
    const { config, forgotten } = election;
    const isIncomplete = known < stillRemembered(config, forgotten.ids);
    if (isIncomplete && clock.nowMs() - startedMs < config.rememberedMs) return Promise.resolve();
    // A node that has been cut off since its start still needs the former addresses to find its cluster.
    const addrs = new Set([...peers.map(({ addr }) => addr), ...others, ...(isIncomplete ? memory.peers : [])]);
    return memory.remember([...addrs], known, [...gossip.peers.keys()]);
  }

  return {
    soon(): void {
      timer ??= setTimeout(remember, rememberAfterMs);
    },
    flush: async (): Promise<void> => (timer === undefined ? undefined : remember()),
  };
}
