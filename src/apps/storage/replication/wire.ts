// How a copy travels. The holder offers it, and the receiver fetches it in chunks from the host that its own schedule
// names as the holder. So no other host can supply data, and a transfer continues at any byte.
import { TLSSocket } from 'node:tls';
import type { PeerConnector } from '../../../http/peers/peer-connector.ts';
import { type PeerBytes, type PeerClient, type PeerRelay, peerHttp } from '../../../http/peers/peer-http.ts';
import { problem, type Route } from '../../../http/route.ts';
import type { SnapshotMeta } from '../pool/api.ts';

/** The answer to an offer for which the receiver has no room. */
export const fullStatus = 507;
/** The answer to an offer whose copy the disk of the receiver has damaged twice. The move cannot succeed. */
export const damagedStatus = 422;

/** The answer to an offer of unused files, if the copy of the receiver has writes that they lack. */
export const aheadStatus = 412;

export const paths = {
  offer: '/v1/peer/copy-offer',
  contents: '/v1/peer/copy-contents',
  chunk: '/v1/peer/copy-chunk',
} as const;

/** The holder repeats it until the answer is no longer `running`. */
export interface Offer {
  /** A random text that admits the receiver to the data. */
  readonly ticket: string;
  readonly volumes: readonly string[];
}

export interface OfferAnswer {
  readonly state: 'running' | 'done';
}

export interface Contents {
  /** The snapshots have all writes up to this time. */
  readonly atMs: number;
  readonly parts: readonly Part[];
  readonly check?: Check | undefined;
  /** That of the order. */
  readonly isUnused?: true | undefined;
}

/** The receiver reads the snapshots from its disk before it accepts them, because they are to replace the volumes. */
export interface Check {
  /** Of the move. One reading is enough for it: its later transfers add only what has just been written. */
  readonly token: string;
  /** The holder shuts down. */
  readonly isHurried: boolean;
}

export interface Part {
  readonly volume: string;
  readonly meta: SnapshotMeta;
  /** The holder's other snapshots, best first. Null: it is a tar stream. */
  readonly parents: readonly string[] | null;
}

/** The first byte of the answer is 1 if the stream ends with this chunk, and otherwise 0. */
export interface ChunkRequest {
  readonly ticket: string;
  readonly volume: string;
  readonly parent?: string | undefined;
  readonly offset: number;
  /** A smaller limit than `chunkBytes`, for a slow link. */
  readonly max?: number;
}

/** Signing and copying this much keeps the control loop busy for a few milliseconds. */
export const chunkBytes = 2 ** 20;
/** The longest time for which a request waits for progress before it is answered. */
export const answerMs = 2_000;
export const requestMs = 10_000;

export type Channel = Pick<PeerClient, 'postOnce' | 'postJson' | 'stop'> & PeerBytes;

/** It never connects in clear text. */
export function encryptedConnector(connector: PeerConnector | undefined): PeerConnector {
  const refusal = 'volumes travel only over TLS between the agents, which is not available; see stellwerk doctor';
  return {
    async connect(addr, isLong) {
      const socket = await connector?.connect(addr, isLong);
      if (socket instanceof TLSSocket) return socket;
      socket?.on('error', () => {}).destroy();
      throw new Error(refusal);
    },
    isOutdated: () => false,
    view: () => ({ unencrypted: [], blocked: [] }),
    stop() {},
  };
}

/** A client with its own connections, so that no other request waits for a chunk. */
export function encryptedChannel(
  keys: readonly Uint8Array[],
  connector: PeerConnector | undefined,
): Channel & PeerRelay {
  return peerHttp({ keys, connector: encryptedConnector(connector) });
}

export function encryptedRoute(path: string, summary: string, handle: Route['handle']): Route {
  return {
    method: 'POST',
    path,
    access: 'cluster',
    summary,
    handle: (request) => (request.encrypted ? handle(request) : problem(403, 'volumes travel only over TLS')),
  };
}
