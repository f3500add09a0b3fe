import { STATUS_CODES } from 'node:http';
import { unescape as percentDecoded } from 'node:querystring';
import type { AccessControl, Asked } from '../access/access.ts';
import type { Audit } from '../access/audit.ts';
import { clientHeader, notPublished, senderOf } from '../access/published.ts';
import type { Grant } from '../access/rights.ts';
import type { HttpApp, ServerSocket } from '../backends/backend.ts';
import { withRefusalCode } from '../refusal.ts';
import type { Stream, StreamClient, StreamSocket } from '../route.ts';
import { type NewestOnly, newestOnly } from './newest-only.ts';

/** A client with this much unread data is disconnected. */
const backlogLimitBytes = 1024 * 1024;
/** Enough for the rules of a query. Bodies of requests have the same limit. */
const maxIncomingBytes = 64 * 1024;
/** A client that does not even answer pings for this long is gone. */
const idleTimeoutS = 32;

interface Client {
  readonly query: URLSearchParams;
  readonly subprotocol: string | null;
  readonly remoteAddress: string;
  /** The credentials, which may become invalid while the stream is open. */
  readonly asked: Asked;
  readonly path: string;
  readonly principal: string;
  readonly grant: Grant | undefined;
  newest: NewestOnly | null;
  own: StreamClient | null;
}

export interface StreamClients {
  count(): number;
  /** Closes the streams whose token or session is no longer valid. */
  check(): void;
  /** Closes all streams with a closing message. */
  closeAll(): void;
}

export interface StreamSettings {
  readonly access: AccessControl;
  readonly maxClients: number;
  /** Learns of refused clients of streams that need more than `read`. */
  readonly audit: Audit;
  readonly report: (what: string, error: unknown) => void;
}

/** Serves streams over WebSocket. Their access, by default `read`, is checked before the upgrade. */
export function serveStreams(app: HttpApp, streams: readonly Stream[], settings: StreamSettings): StreamClients {
  const open = new Set<ServerSocket<Client>>();
  const textOf = textCache();

  for (const stream of streams) {
    const maxBacklogBytes = backlogLimitBytes + (stream.bulkBytes ?? 0);
    app.ws<Client>(stream.path, {
      maxPayloadLength: maxIncomingBytes,
      maxBackpressure: 2 * maxBacklogBytes,
      idleTimeout: idleTimeoutS,

      upgrade(res, req, accept) {
        const query = new URLSearchParams(req.getQuery() ?? '');
        const host = req.getHeader('host');
        const { remoteAddress, isPublished } = senderOf(app.remoteAddress(res), req.getHeader(clientHeader));
        const path = req.getUrl();
        const asked: Asked = {
          ...demandOf(stream, path, query),
          isOutput: stream.isOutput === true,
          spansCluster: stream.spansCluster === true,
          host,
          origin: req.getHeader('origin'),
          changes: true,
          remoteAddress,
          isPublished,
          userAgent: req.getHeader('user-agent'),
          authorization: req.getHeader('authorization'),
          cookie: req.getHeader('cookie'),
          queryToken: query.get('token'),
          proof: null,
          signed: { method: 'GET', target: stream.path, host, body: new Uint8Array() },
        };
        const refuse = (status: string, error: string): void => {
          const body = Buffer.from(JSON.stringify(withRefusalCode(Number.parseInt(status, 10), { error })));
          res.cork(() => res.writeStatus(status).writeHeader('content-type', 'application/json').end(body));
        };
        if (isPublished && path.startsWith('/v1/peer/')) return refuse('404 Not Found', notPublished);
        const problem = settings.access.originProblem(asked, true);
        if (problem !== null) return refuse('403 Forbidden', problem);
        const decision = settings.access.decide(asked, Date.now());
        if (decision.kind === 'refused') {
          const { principal, status, error } = decision;
          if (stream.access !== undefined)
            settings.audit({
              principal,
              address: remoteAddress,
              method: 'GET',
              path,
              status,
              error,
              action: null,
              tookMs: 0,
            });
          return refuse(`${status} ${STATUS_CODES[status]}`, error);
        }
        if (open.size >= settings.maxClients) return refuse('503 Service Unavailable', 'too many streams are open');
        const subprotocol = chooseSubprotocol(stream, req.getHeader('sec-websocket-protocol'));
        if (subprotocol === undefined) {
          return refuse('400 Bad Request', `the subprotocols of ${stream.path}: ${stream.subprotocols?.join(', ')}`);
        }
        // The stream must not see the secret.
        query.delete('token');
        const { principal } = decision;
        accept(
          {
            query,
            subprotocol,
            remoteAddress,
            path,
            principal,
            grant: ('grant' in decision ? decision.grant : null) ?? undefined,
            asked,
            newest: null,
            own: null,
          },
          subprotocol ?? '',
        );
      },

      open(socket) {
        const client = socket.getUserData();
        open.add(socket);
        const newest = newestOnly(
          {
            backlog: () => (open.has(socket) ? socket.getBufferedAmount() : 0),
            send: (text) => {
              if (open.has(socket)) socket.send(Buffer.from(text), false, false);
            },
            close: () => {
              if (open.has(socket)) socket.close();
            },
          },
          backlogLimitBytes,
        );
        client.newest = newest;
        try {
          const face = socketFace(socket, () => open.has(socket), maxBacklogBytes);
          const opened = stream.open(client.query, (message) => newest.offer(() => textOf(message)), face);
          const own = typeof opened === 'function' ? { receive: () => {}, leave: opened } : opened;
          if (open.has(socket)) client.own = own;
          else own.leave();
        } catch (error) {
          settings.report(`stream ${stream.path}`, error);
          if (open.has(socket)) socket.end(1011, 'internal error');
        }
      },

      message(socket, bytes, isBinary) {
        try {
          const own = socket.getUserData().own as { receive(message: string | Uint8Array): void } | null;
          const isBlock = isBinary && stream.bulkBytes !== undefined;
          // The library reuses its memory after this call.
          own?.receive(isBlock ? new Uint8Array(bytes.slice(0)) : Buffer.from(bytes).toString());
        } catch (error) {
          settings.report(`message to stream ${stream.path}`, error);
          if (open.has(socket)) socket.end(1011, 'internal error');
        }
      },

      drain(socket) {
        const client = socket.getUserData();
        client.newest?.drained();
        try {
          if (socket.getBufferedAmount() === 0) client.own?.drained?.();
        } catch (error) {
          settings.report(`stream ${stream.path}`, error);
          if (open.has(socket)) socket.end(1011, 'internal error');
        }
      },

      close(socket) {
        open.delete(socket);
        try {
          socket.getUserData().own?.leave();
        } catch (error) {
          settings.report(`end of stream ${stream.path}`, error);
        }
      },
    });
  }

  return {
    count: () => open.size,
    check() {
      const nowMs = Date.now();
      for (const socket of [...open]) {
        const { asked, grant } = socket.getUserData();
        if (!settings.access.stillGranted(asked, grant, nowMs)) {
          socket.end(1008, 'the token or the session is no longer valid');
        }
      }
    },
    closeAll() {
      for (const socket of [...open]) socket.end(1001, 'the agent stops');
    },
  };
}

/** See `rolePrefix` of Stream. A stream must use this too, so that it serves exactly what was granted. */
export function subjectOf(pattern: string, path: string, query: URLSearchParams): string {
  return pattern.endsWith('*') ? percentDecoded(path.slice(pattern.length - 1)) : (query.get('name') ?? '');
}

export function demandOf(
  stream: Stream,
  path: string,
  query: URLSearchParams,
): Pick<Asked, 'access' | 'schedulerRole'> {
  const { access = 'read', rolePrefix } = stream;
  const [first = ''] = subjectOf(stream.path, path, query).split('/');
  if (rolePrefix === undefined || !first.startsWith(rolePrefix)) return { access };
  return { access: 'act', schedulerRole: first.slice(rolePrefix.length) };
}

function socketFace(socket: ServerSocket<Client>, isOpen: () => boolean, maxBacklogBytes: number): StreamSocket {
  const { subprotocol, remoteAddress, path, principal, grant } = socket.getUserData();
  return {
    subprotocol,
    remoteAddress,
    path,
    principal,
    grant,
    backlog: () => (isOpen() ? socket.getBufferedAmount() : 0),
    post(message) {
      if (!isOpen()) return;
      const isText = typeof message === 'string';
      socket.send(isText ? Buffer.from(message) : message, !isText, false);
      if (socket.getBufferedAmount() > maxBacklogBytes) socket.close();
    },
    close(code, reason) {
      if (isOpen()) socket.end(code, Buffer.from(reason));
    },
  };
}

/**
 * RFC 6455, section 4.2.2: one of the subprotocols that the client offers, or null if it offers none; undefined if none
 * matches.
 */
function chooseSubprotocol({ subprotocols = [] }: Stream, offered: string): string | null | undefined {
  const offers = offered.split(',').flatMap((each) => (each.trim() === '' ? [] : [each.trim()]));
  const chosen = subprotocols.find((each) => offers.includes(each));
  if (chosen !== undefined) return chosen;
  return offers.length === 0 || subprotocols.length === 0 ? null : undefined;
}

/** All clients of a stream get the same message, so it is serialised once. */
function textCache(): (message: unknown) => string | null {
  let last: { readonly message: unknown; readonly text: string } | null = null;
  return (message) => {
    if (typeof message === 'function') {
      const made: unknown = message();
      return made === null ? null : JSON.stringify(made);
    }
    if (last === null || last.message !== message || typeof message !== 'object') {
      last = { message, text: JSON.stringify(message) };
    }
    return last.text;
  };
}
