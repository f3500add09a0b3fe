import type { Role } from '../../../src/cluster/election/state.ts';
import { addressesOf } from '../../../src/cluster/gossip/addresses.ts';
import type { Peer } from '../../../src/cluster/gossip/state.ts';
import type { NodeState, NodeStep } from '../../../src/cluster/node.ts';

/** What nodes do, as sentences without their subject. X stands for a node, N for a number. */
export const predicates = [
  'meets X',
  'asks X to ping X',
  'suspects X',
  'refutes a suspicion',
  'sees X alive again',
  'declares X dead',
  'reaches X at address N',
  'asks for epoch N',
  'grants X epoch N',
  'refuses X, because X leads epoch N',
  'refuses X, because nobody leads epoch N',
  'stands for epoch N',
  'votes for X in epoch N',
  'leads epoch N',
  'follows X in epoch N',
  'steps down',
] as const;

/** The sentences that describe a step of the state machine. Repeated packets give no new sentence. */
export function sentencesOf(before: NodeState, after: NodeStep, nameOf: (id: string) => string): string[] {
  const { state, effects } = after;
  const { gossip, election } = state;
  const said: string[] = [];
  for (const [id, peer] of gossip.peers) said.push(...aboutPeer(before.gossip.peers.get(id), peer, nameOf(id)));
  const accused = gossip.health > before.gossip.health && gossip.self.incarnation > before.gossip.self.incarnation;
  if (accused) said.push('refutes a suspicion');
  said.push(...aboutRole(before.election.role, election.role, election.epoch, nameOf));
  for (const effect of effects) {
    if (effect.kind !== 'send') continue;
    const { packet, addr } = effect;
    const to = [...gossip.peers.values()].find((peer) => addressesOf(peer).includes(addr));
    if (to === undefined) continue;
    const name = nameOf(to.record.id);
    const { message } = packet;
    if (message.kind === 'ping-request') said.push(`asks ${name} to ping ${nameOf(message.target)}`);
    if (message.kind === 'grant') said.push(`grants ${name} epoch ${message.epoch}`);
    if (message.kind === 'vote' && message.target !== gossip.self.id) {
      said.push(`votes for ${name} in epoch ${message.epoch}`);
    }
    if (message.kind === 'current') {
      const leader = message.leader === null ? 'nobody' : nameOf(message.leader);
      said.push(`refuses ${name}, because ${leader} leads epoch ${message.epoch}`);
    }
  }
  return said;
}

function aboutPeer(before: Peer | undefined, after: Peer, name: string): string[] {
  if (before === after) return [];
  const said: string[] = [];
  if (before === undefined) said.push(`meets ${name}`);
  const was = before?.record.liveness ?? 'alive';
  const is = after.record.liveness;
  if (is !== was) {
    if (is === 'suspect') said.push(`suspects ${name}`);
    if (is === 'dead') said.push(`declares ${name} dead`);
    if (is === 'alive') said.push(`sees ${name} alive again`);
  }
  if (before !== undefined && before.addr !== after.addr) {
    const { addr, otherAddrs } = after.record;
    said.push(`reaches ${name} at address ${[addr, ...otherAddrs].indexOf(after.addr) + 1}`);
  }
  return said;
}

function aboutRole(before: Role, after: Role, epoch: number, nameOf: (id: string) => string): string[] {
  const said: string[] = [];
  if (before.kind === 'leader' && after.kind !== 'leader') said.push('steps down');
  if (after.kind === 'asking' && (before.kind !== 'asking' || before.deadlineMs !== after.deadlineMs)) {
    said.push(`asks for epoch ${after.asked}`);
  }
  if (after.kind === 'electing' && (before.kind !== 'electing' || before.deadlineMs !== after.deadlineMs)) {
    said.push(`stands for epoch ${epoch}`);
  }
  if (after.kind === 'leader' && before.kind !== 'leader') said.push(`leads epoch ${epoch}`);
  if (after.kind === 'follower' && (before.kind !== 'follower' || before.leader !== after.leader)) {
    said.push(`follows ${nameOf(after.leader)} in epoch ${epoch}`);
  }
  return said;
}
