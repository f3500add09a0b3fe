import { sample } from '../../base/env.ts';
import type { Edit } from './edit.ts';
import type { Peer } from './state.ts';

/** Up to `count` different random peers that match. */
export function draw(draft: Edit, count: number, fits: (peer: Peer) => boolean): Peer[] {
  const { peers, roster } = draft.state;
  const drawn = roster.length <= exactBelow ? [] : tryToDraw(draft, count, fits);
  if (drawn.length === count) return drawn;
  return sample(draft.env, [...peers.values()].filter(fits), count);
}

/**
 * Tries random peers instead of listing all matching ones for each packet, because most peers of a healthy cluster
 * match. If only a few match, it may miss them.
 */
export function tryToDraw(draft: Edit, count: number, fits: (peer: Peer) => boolean): Peer[] {
  const { peers, roster } = draft.state;
  const drawn: Peer[] = [];
  for (let trial = 0; trial < count * trialsEach && drawn.length < count; trial += 1) {
    const peer = peers.get(roster[Math.floor(draft.env.random() * roster.length)] as string);
    if (peer !== undefined && fits(peer) && !drawn.includes(peer)) drawn.push(peer);
  }
  return drawn;
}

/** For so few peers, checking all of them costs no more than random attempts. */
const exactBelow = 32;
const trialsEach = 4;
