import { connect } from 'node:net';
import { splitAddr } from '../../../base/address.ts';
import type { Cluster } from '../../../cluster/shell.ts';
import type { PeerView } from '../../../cluster/views.ts';
import { route } from '../../../http/implement.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import { type PeerClient, PeerError } from '../../../http/peers/peer-http.ts';
import { json, type Route } from '../../../http/route.ts';
import type { DoorTable } from '../../../lithos/doors/api.ts';
import { isTestDoorTaken, type PathResult, testDoor } from '../../../lithos/paths/api.ts';
import { connectToDoor, testConnection } from '../../../lithos/paths/echo.ts';
import { lastingFailures, roundMs, type Streaks, streaksAfter } from '../../../lithos/paths/streak.ts';
import type { TreeStatus } from '../../../lithos/tree/status.ts';
import type { AppsState } from '../../model/state.ts';
import { type Way, wayTo } from '../../model/ways.ts';
import { hostContract as contract } from '../contract.ts';
import {
  type Answer,
  type BlockedPeer,
  credibleResults,
  gossipResult,
  type Heard,
  heardAfter,
  neighbours,
  type PathOffer,
  type PeerPath,
  testers,
} from './decide.ts';

export interface PeerPathsOptions {
  readonly peers: Pick<Cluster, 'self' | 'peerViews'>;
  readonly http: Pick<PeerClient, 'postJson'>;
  readonly state: () => AppsState | null;
  /** The door table of this host, and the last answer of its tree. */
  readonly host: {
    readonly table: DoorTable | null;
    readonly status: TreeStatus | null;
  };
  /** The TCP ports on which this agent listens. */
  readonly ports: () => readonly number[];
}

interface Neighbour {
  /** Its last one. */
  readonly offer: PathOffer | null;
  readonly heard: Heard;
  readonly streaks: Streaks<PeerPath>;
}

const answerMs = 2_000;
const maxPorts = 8;

/** Tests the paths from this host to the ports and the doors of its neighbours. */
export class PeerPaths {
  readonly #options: PeerPathsOptions;
  #known: ReadonlyMap<string, Neighbour> = new Map();
  /** The firewalls that other hosts have reported, by hostname. */
  readonly #told = new Map<string, { readonly cause: string; readonly atMs: number }>();

  readonly route: Route = route(contract, 'POST /v1/peer/paths', ({ body: { hostname, cause } }) => {
    if (cause !== null) this.#told.set(hostname, { cause, atMs: performance.now() });
    return json(this.#offerTo(hostname));
  });

  constructor(options: PeerPathsOptions) {
    this.#options = options;
  }

  /** Rounds must not overlap. */
  async round(): Promise<void> {
    const { peers } = this.#options;
    const visits = neighbours(peers.self.id, peers.peerViews()).map(
      async (peer) => [peer.id, await this.#visit(peer, this.#known.get(peer.id))] as const,
    );
    // A firewall that keeps other hosts from asking this one usually lets it tell them.
    const telling =
      this.#cause() === null ? [] : testers(peers.self.id, peers.peerViews()).map((each) => this.#ask(each));
    this.#known = new Map(await Promise.all(visits));
    await Promise.all(telling);
    for (const [name, { atMs }] of this.#told) if (performance.now() - atMs > 3 * roundMs) this.#told.delete(name);
  }

  blocked(): readonly BlockedPeer[] {
    const { peers, host } = this.#options;
    const failing = [...this.#known].filter(([, { streaks }]) => streaks.size > 0);
    return failing.flatMap(([id, { offer, streaks }]) => {
      const [peer, paths] = [peers.peerViews().find((each) => each.id === id), lastingFailures(streaks)];
      if (peer === undefined || paths.size === 0) return [];
      const { hostname, addr } = peer;
      const way = this.#wayTo(hostname);
      const isTunnelSilent = way?.isTunnel === true && (host.status?.tunnel?.silent.includes(way.address) ?? false);
      const gossipPort = splitAddr(addr)?.port ?? 0;
      const cause = offer?.cause ?? this.#told.get(hostname)?.cause ?? null;
      return { hostname, paths, gossipPort, way, isTunnelSilent, cause };
    });
  }

  #cause(): string | null {
    return this.#options.host.status?.paths?.blocked?.cause ?? null;
  }

  #hasTable(): boolean {
    const { table, status } = this.#options.host;
    return table !== null && status?.doors?.version === table.version;
  }

  /** Null also while the tunnel has a fault on this host, which is a problem of its own. */
  #wayTo(hostname: string): Way | null {
    const { state, peers, host } = this.#options;
    const way = wayTo(state() ?? { hosts: {} }, peers.self.hostname, hostname);
    return way?.isTunnel && host.status?.tunnel?.problem !== null ? null : way;
  }

  #offerTo(hostname: string): PathOffer {
    const paths = this.#options.host.status?.paths;
    return {
      ports: this.#options.ports(),
      hasDoor: paths?.hasTestDoor === true && this.#hasTable() && this.#wayTo(hostname) !== null,
      cause: this.#cause(),
    };
  }

  /** A healthy neighbour gets no request, only connections. */
  async #visit(peer: PeerView, before: Neighbour | undefined): Promise<Neighbour> {
    const heard = heardAfter(before?.heard, peer);
    const known = before?.offer ?? null;
    const results = new Map(known === null || peer.liveness === 'dead' ? [] : await this.#test(peer, known));
    results.set('gossip', gossipResult(heard, peer));
    if (known?.hasDoor && [...results.values()].every((result) => result === 'open'))
      return { offer: { ...known, cause: null }, heard, streaks: new Map() };
    const answer = await this.#ask(peer);
    return {
      offer: answer === 'silent' ? known : answer === 'declined' ? null : answer,
      heard,
      streaks: streaksAfter(before?.streaks ?? new Map(), credibleResults(results, answer, peer.liveness)),
    };
  }

  async #test({ addr, hostname }: PeerView, offer: PathOffer): Promise<readonly (readonly [PeerPath, PathResult])[]> {
    const host = splitAddr(addr)?.host ?? '';
    const mayTestDoor = offer.hasDoor && this.#hasTable() && !isTestDoorTaken(this.#options.host.table);
    const way = mayTestDoor ? this.#wayTo(hostname) : null;
    return Promise.all([
      ...offer.ports.map(async (port) => [port, await testConnection(connect({ host, port }), 'connect')] as const),
      ...(way === null ? [] : [this.#testDoor(way).then((result) => ['door', result] as const)]),
    ]);
  }

  #testDoor({ address }: Way): Promise<PathResult> {
    return testConnection(connectToDoor(this.#options.host.table, address, testDoor), 'echo');
  }

  async #ask({ addr }: PeerView): Promise<Answer> {
    const { http, peers } = this.#options;
    try {
      const body = { hostname: peers.self.hostname, cause: this.#cause() };
      const request = { addr, body, timeoutMs: answerMs, maxBytes: 16_384 };
      const offer = await askPeer(http, contract, 'POST /v1/peer/paths', request);
      return offer === null ? 'declined' : { ...offer, ports: offer.ports.slice(0, maxPorts) };
    } catch (error) {
      return error instanceof PeerError && error.status !== null && error.status < 500 ? 'declined' : 'silent';
    }
  }
}
