// Each host keeps all events. It sends its new ones to others at once, and regularly compares the digests of its days.

import pLimit from 'p-limit';
import { repeater } from '../../base/repeater.ts';
import type { Answer, BodyOf } from '../../http/endpoint.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import { type PeerClient, PeerError } from '../../http/peers/peer-http.ts';
import { json, type Route } from '../../http/route.ts';
import type { Member } from '../../verwalter/ports.ts';
import { eventsContract as contract } from './contract.ts';
import { bytesOf, type EventRecord } from './record.ts';
import { keptDays, type Timeline } from './timeline.ts';

type Peer = Pick<Member, 'id' | 'addr' | 'hostname' | 'liveness'>;
type Question = Omit<BodyOf<'POST /v1/peer/events'>, 'from'>;
type Difference = Answer<'POST /v1/peer/events'>;

export interface ReplicaOptions {
  readonly id: string;
  readonly timeline: Timeline;
  readonly members: () => readonly Peer[];
  readonly http: Pick<PeerClient, 'postJson'>;
  readonly log: (line: string) => void;
}

export interface Replica {
  readonly route: Route;
  /** Stores records, and sends those that were new to other hosts. */
  publish(records: readonly EventRecord[]): void;
  /** Call this when the members may have changed. */
  meet(): void;
  /** Fetches what this host lacks, also from the hosts that have just appeared. */
  catchUp(): Promise<void>;
  /** Whether this host records what all hosts can see. It needs no majority, whose loss is an event too. */
  isRecorder(): boolean;
  stop(): void;
}

const timeoutMs = 5_000;
const compareEveryMs = 30_000;
/** In a larger cluster, the other hosts get new events with their next comparison. */
const maxTold = 8;
/** Below the limit of requests. */
const maxSentBytes = 48 * 1024;
/** An answer ends after the day with which it reaches this size. */
const answerBytes = 512 * 1024;

export function startReplica({ id, timeline, members, http, log }: ReplicaOptions): Replica {
  /** The hosts that lack the route, such as those that only monitor. */
  const declining = new Set<string>();
  /** The hosts that may have events which this one lacks. */
  const due = new Set<string>();
  /** Those of `due` that have asked for it. */
  const inviters = new Set<string>();
  let met: ReadonlySet<string> = new Set();
  let unsent: EventRecord[] = [];
  let turn = 0;

  const living = (): readonly Peer[] =>
    members()
      .filter(({ liveness }) => liveness !== 'dead')
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  const able = (): readonly Peer[] => living().filter((peer) => !declining.has(peer.id));
  const recorder = (): Peer | undefined => able().find((peer) => peer.id < id);

  /** Null: there is no answer. */
  async function ask(peer: Peer, question: Question): Promise<Difference | null> {
    const request = { addr: peer.addr, body: { from: id, ...question }, timeoutMs, maxBytes: 8 * answerBytes };
    try {
      const answer = await askPeer(http, contract, 'POST /v1/peer/events', request);
      declining.delete(peer.id);
      return answer;
    } catch (error) {
      if (error instanceof PeerError && error.status === 404) declining.add(peer.id);
      return null;
    }
  }

  async function fetchFrom(peer: Peer): Promise<void> {
    let before: string | undefined;
    for (let count = 0; count <= keptDays; count++) {
      const answer: Difference | null = await ask(peer, { digests: timeline.digests(), before });
      if (answer?.events === undefined) return;
      timeline.merge(answer.events);
      before = answer.before;
      if (before !== undefined) continue;
      const theirs = answer.digests ?? {};
      const hasMore = Object.entries(timeline.digests()).some(([day, digest]) => theirs[day] !== digest);
      // An invitation is never returned, so that two hosts cannot ask each other without end.
      if (hasMore && !inviters.has(peer.id)) await ask(peer, { invites: true });
      return;
    }
  }

  const inTurn = pLimit(1);
  function catchUp(): Promise<void> {
    meet();
    return inTurn(async () => {
      for (const next of due) {
        due.delete(next);
        const [peer, before] = [living().find((each) => each.id === next), recorder()];
        if (peer !== undefined) await fetchFrom(peer);
        inviters.delete(next);
        const after = recorder();
        if (after !== undefined && after.id !== before?.id) due.add(after.id);
      }
    });
  }

  /** The recorder, and the hosts whose ids follow that of this one. */
  function neighbours(peers: readonly Peer[]): readonly Peer[] {
    const ring = [...peers.filter((peer) => peer.id > id), ...peers.filter((peer) => peer.id < id)];
    const first = recorder();
    return ring.filter((peer, index) => index < maxTold || peer.id === first?.id);
  }

  function meet(): void {
    const alive = living().filter(({ liveness }) => liveness === 'alive');
    const fresh = neighbours(alive).filter((peer) => !met.has(peer.id));
    met = new Set(alive.map((peer) => peer.id));
    for (const peer of fresh) due.add(peer.id);
    if (fresh.length > 0) fetcher.wake();
  }

  const fetcher = repeater(() => catchUp().then(() => null), log);
  const timer = setInterval(() => {
    const peers = living();
    for (const peer of [recorder(), peers[turn++ % peers.length]]) if (peer !== undefined) due.add(peer.id);
    fetcher.wake();
  }, compareEveryMs).unref();

  const sender = repeater(async () => {
    const events = unsent;
    unsent = [];
    const body = bytesOf(events) > maxSentBytes ? { invites: true } : { events };
    // A host that misses them gets them with its next comparison.
    if (events.length > 0) await Promise.all(neighbours(able()).map((peer) => ask(peer, body)));
    return null;
  }, log);

  return {
    route: route(contract, 'POST /v1/peer/events', ({ body: { from, events = [], digests, before, invites } }) => {
      const isMember = members().some((peer) => peer.id === from);
      if (isMember) declining.delete(from);
      timeline.merge(events);
      if (invites && isMember) {
        for (const set of [due, inviters]) set.add(from);
        fetcher.wake();
      }
      return json(digests === undefined ? {} : differingDays(timeline, digests, before));
    }),
    publish(records) {
      const taken = timeline.merge(records);
      unsent.push(...taken);
      if (taken.length > 0) sender.wake();
    },
    meet,
    catchUp,
    isRecorder: () => recorder() === undefined,
    stop() {
      clearInterval(timer);
      fetcher.stop();
      sender.stop();
    },
  };
}

/** Newest days first. `before` in the answer is the day before which the next request continues. */
function differingDays(
  timeline: Timeline,
  theirs: Readonly<Record<string, string>>,
  before: string | null,
): Difference {
  const digests = timeline.digests();
  const events: EventRecord[] = [];
  let bytes = 0;
  for (const day of timeline.days()) {
    if (digests[day] === theirs[day] || (before !== null && day >= before)) continue;
    const records = timeline.recordsOf(day);
    events.push(...records);
    bytes += bytesOf(records);
    if (bytes >= answerBytes) return { events, before: day };
  }
  return { events, digests };
}
