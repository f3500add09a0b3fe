import type { SimNode, World } from './model.ts';

export function running(world: World): SimNode[] {
  return world.nodes.filter((node) => node.state !== null);
}

export function leaders(world: World): SimNode[] {
  return running(world).filter((node) => node.state?.election.role.kind === 'leader');
}

/** Returns what is wrong in a group of nodes that can communicate, or null if they have one leader that all follow. */
export function leadershipProblem(group: readonly SimNode[]): string | null {
  const leading = group.filter((node) => node.state?.election.role.kind === 'leader');
  const [leader] = leading;
  if (leader === undefined || leader.state === null) return 'nobody leads';
  if (leading.length > 1) return `${leading.length} lead: ${leading.map((node) => node.index).join(', ')}`;
  for (const node of group) {
    if (node === leader || node.state === null) continue;
    const { role, epoch } = node.state.election;
    if (role.kind !== 'follower') return `node ${node.index} is ${role.kind} in epoch ${epoch}`;
    if (role.leader !== leader.id || epoch !== leader.state.election.epoch) return `node ${node.index} follows another`;
  }
  return null;
}

/** Returns null if all nodes of the group see each other alive and none of `others`. */
export function membershipProblem(group: readonly SimNode[], others: readonly SimNode[] = []): string | null {
  for (const node of group) {
    const peers = node.state?.gossip.peers;
    if (peers === undefined) return `node ${node.index} does not run`;
    for (const peer of group) {
      if (peer === node) continue;
      const liveness = peers.get(peer.id)?.record.liveness ?? 'unknown';
      if (liveness !== 'alive') return `node ${node.index} holds node ${peer.index} for ${liveness}`;
    }
    for (const peer of others) {
      const liveness = peers.get(peer.id)?.record.liveness ?? 'unknown';
      if (liveness === 'alive' || liveness === 'suspect')
        return `node ${node.index} holds node ${peer.index} for ${liveness}`;
    }
  }
  return null;
}

/** Returns what prevents the cluster from being stable after all faults have ended, or null. */
export function restProblem(world: World): string | null {
  const live = running(world);
  const gone = world.nodes.filter((node) => node.state === null);
  return membershipProblem(live, gone) ?? leadershipProblem(live);
}
