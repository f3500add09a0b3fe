// Decides which paths to other hosts an agent tests, and what the results mean.
import type { Blockage, PathResult } from '../../../lithos/paths/api.ts';
import type { Member } from '../../../verwalter/ports.ts';
import type { Way } from '../../model/ways.ts';

/** What a host tells an agent that tests the paths to it. */
export interface PathOffer {
  /** The TCP ports on which its agent listens. */
  readonly ports: readonly number[];
  /** Its test door accepts the asking host. */
  readonly hasDoor: boolean;
  /** It reports a firewall of its own as a problem. */
  readonly cause: string | null;
}

/** `declined`: its answer is no offer. `silent`: it is down, or its ports are blocked. */
export type Answer = PathOffer | 'declined' | 'silent';

/** A number is a TCP port of the agent. */
export type PeerPath = number | 'door' | 'gossip';

/** The paths to one host that have been failing for a while. */
export interface BlockedPeer {
  readonly hostname: string;
  readonly paths: ReadonlyMap<PeerPath, Blockage>;
  readonly gossipPort: number;
  readonly way: Way | null;
  /** The way is the tunnel, and it has no recent handshake with that host. */
  readonly isTunnelSilent: boolean;
  readonly cause: string | null;
}

/** With this many, a cluster of five tests all pairs, and the work of a host does not grow with the cluster. */
const maxNeighbours = 4;

type RingMember = Pick<Member, 'id' | 'liveness'>;

function ringAfter<M extends RingMember>(ownId: string, members: readonly M[]): readonly M[] {
  const sorted = members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return [...sorted.filter(({ id }) => id > ownId), ...sorted.filter(({ id }) => id < ownId)];
}

/** The next hosts in the order of the ids. One dead host is among them, because only its gossip may be blocked. */
export function neighbours<M extends RingMember>(ownId: string, members: readonly M[]): readonly M[] {
  const ring = ringAfter(ownId, members);
  return [
    ...ring.filter(({ liveness }) => liveness !== 'dead').slice(0, maxNeighbours),
    ...ring.filter(({ liveness }) => liveness === 'dead').slice(0, 1),
  ];
}

/** The living hosts that have this one as a neighbour. */
export function testers<M extends RingMember>(ownId: string, members: readonly M[]): readonly M[] {
  return ringAfter(ownId, members)
    .filter(({ liveness }) => liveness !== 'dead')
    .slice(-maxNeighbours);
}

/** The number of pings that had been sent to a host when its last packet was noticed. */
export interface Heard {
  readonly lastReportDirect: number | null;
  readonly probesSent: number;
}

export function heardAfter(before: Heard | undefined, { lastReportDirect, probesSent }: Heard): Heard {
  return before?.lastReportDirect === lastReportDirect ? before : { lastReportDirect, probesSent };
}

/** Counts pings instead of time, because the hosts of a large cluster seldom talk to each other directly. */
export function gossipResult(heard: Heard, now: Heard & Pick<Member, 'liveness'>): PathResult {
  return now.liveness === 'dead' || now.probesSent - heard.probesSent >= 2 ? 'dropped' : 'open';
}

/** Keeps the results for which no fault of the other host is the likelier reason. `answer` is newer than they are. */
export function credibleResults(
  results: ReadonlyMap<PeerPath, PathResult>,
  answer: Answer,
  liveness: Member['liveness'],
): ReadonlyMap<PeerPath, PathResult> {
  if (answer === 'declined' || (answer === 'silent' && liveness === 'dead')) return new Map();
  return new Map(
    [...results].flatMap(([path, result]): readonly (readonly [PeerPath, PathResult])[] => {
      if (answer !== 'silent') {
        const isOffered = path === 'gossip' || (path === 'door' ? answer.hasDoor : answer.ports.includes(path));
        return isOffered ? [[path, result]] : [];
      }
      // Its agent or its tree may have stopped.
      if (path === 'gossip' || result === 'refused') return [];
      return [[path, liveness === 'alive' ? result : 'unclear']];
    }),
  );
}
