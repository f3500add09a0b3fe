import type { AccessControl } from '../access/access.ts';
import { proofHeaders } from '../access/cluster-auth.ts';
import { type MessageAuth, macBytes, messageAuth } from '../access/message-auth.ts';
import { clientHeader, senderOf } from '../access/published.ts';
import type { StreamClients } from '../answers/streams.ts';
import type { HttpApp, ServerSocket } from '../backends/backend.ts';
import { withRefusalCode } from '../refusal.ts';

/**
 * A WebSocket with binary messages between agents. A request signed with the cluster key opens it, and message-auth.ts
 * protects the messages.
 */
export interface PeerStream {
  readonly path: string;
  readonly summary: string;
  /** The stream limits its unacknowledged data to this size. It gets that much more backlog, and larger requests. */
  readonly bulkBytes?: number;
  open(sink: PeerSink): PeerStreamClient;
}

export interface PeerSink {
  /** Bytes that are sent but not accepted by the kernel yet. */
  backlog(): number;
  send(message: Uint8Array): void;
  close(reason: string): void;
}

export interface PeerStreamClient {
  receive(message: Uint8Array): void;
  /** The backlog has shrunk. */
  drained(): void;
  leave(): void;
}

export interface PeerStreamSettings {
  readonly access: AccessControl;
  /** The connections use TLS. */
  readonly encrypted: boolean;
  readonly report: (what: string, error: unknown) => void;
}

/** The largest request of a peer. The backlog has room for 1 MiB of waiting data and one more message. */
const maxRequestBytes = 16 * 1024 + macBytes;
const maxBulkRequestBytes = 64 * 1024 + macBytes;
const maxBacklogBytes = 2 * 1024 * 1024;
/** The largest number of connected peers. */
const maxPeers = 4096;
/** Peers answer pings on their event loop, so a peer without an answer for this long is gone. */
const idleTimeoutS = 32;

interface Peer {
  readonly session: Parameters<typeof messageAuth>[0];
  auth: MessageAuth | null;
  client: PeerStreamClient | null;
}

export function servePeerStreams(
  app: HttpApp,
  streams: readonly PeerStream[],
  { access, encrypted, report }: PeerStreamSettings,
): Omit<StreamClients, 'check'> {
  const open = new Set<ServerSocket<Peer>>();

  for (const stream of streams) {
    app.ws<Peer>(stream.path, {
      maxPayloadLength: stream.bulkBytes === undefined ? maxRequestBytes : maxBulkRequestBytes,
      maxBackpressure: maxBacklogBytes + (stream.bulkBytes ?? 0),
      idleTimeout: idleTimeoutS,
      compress: true,

      upgrade(res, req, accept) {
        const host = req.getHeader('host');
        const asked = { host, origin: req.getHeader('origin') };
        const refuse = (status: string, error: string): void => {
          const body = Buffer.from(JSON.stringify(withRefusalCode(Number.parseInt(status, 10), { error })));
          res.cork(() => res.writeStatus(status).writeHeader('content-type', 'application/json').end(body));
        };
        const problem = access.originProblem(asked, true);
        if (problem !== null) return refuse('403 Forbidden', problem);
        const mac = req.getHeader(proofHeaders.mac);
        const proof = {
          date: req.getHeader(proofHeaders.date),
          nonce: req.getHeader(proofHeaders.nonce),
          mac,
        };
        const decision = access.decide(
          {
            ...asked,
            access: 'cluster',
            ...senderOf(app.remoteAddress(res), req.getHeader(clientHeader)),
            changes: true,
            encrypted,
            authorization: '',
            cookie: '',
            queryToken: null,
            proof: mac === '' ? null : proof,
            signed: { method: 'GET', target: stream.path, host, body: new Uint8Array() },
          },
          Date.now(),
        );
        if (decision.kind === 'refused') {
          return refuse(decision.status === 401 ? '401 Unauthorized' : '403 Forbidden', decision.error);
        }
        if (open.size >= maxPeers) return refuse('503 Service Unavailable', 'too many peers are connected');
        const session = decision.kind === 'proven' ? { key: decision.key, nonce: decision.nonce } : null;
        accept({ session, auth: null, client: null }, req.getHeader('sec-websocket-protocol'));
      },

      open(socket) {
        const peer = socket.getUserData();
        const auth = messageAuth(peer.session, 'asked');
        peer.auth = auth;
        open.add(socket);
        const sink: PeerSink = {
          backlog: () => (open.has(socket) ? socket.getBufferedAmount() : 0),
          send(message) {
            if (open.has(socket)) socket.send(auth.seal(message), true, true);
          },
          close(reason) {
            if (open.has(socket)) socket.end(1008, Buffer.from(reason).subarray(0, 100));
          },
        };
        try {
          const client = stream.open(sink);
          if (open.has(socket)) peer.client = client;
          else client.leave();
        } catch (error) {
          report(`stream ${stream.path}`, error);
          if (open.has(socket)) socket.end(1011, 'internal error');
        }
      },

      message(socket, bytes, isBinary) {
        const { auth, client } = socket.getUserData();
        try {
          // The library reuses its memory after this call.
          const message = isBinary ? (auth?.open(new Uint8Array(bytes.slice(0))) ?? null) : null;
          if (message === null) socket.end(1008, 'not a message of this cluster');
          else client?.receive(message);
        } catch (error) {
          report(`message to stream ${stream.path}`, error);
          if (open.has(socket)) socket.end(1011, 'internal error');
        }
      },

      drain(socket) {
        try {
          socket.getUserData().client?.drained();
        } catch (error) {
          report(`stream ${stream.path}`, error);
        }
      },

      close(socket) {
        open.delete(socket);
        try {
          socket.getUserData().client?.leave();
        } catch (error) {
          report(`end of stream ${stream.path}`, error);
        }
      },
    });
  }

  return {
    count: () => open.size,
    closeAll() {
      for (const socket of [...open]) socket.end(1001, 'the agent stops');
    },
  };
}
