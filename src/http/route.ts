import type { Access } from './access/access.ts';
import type { AppVisit } from './access/app-visit.ts';
import type { Browser } from './access/browser-sessions.ts';
import type { Grant } from './access/rights.ts';
import type { Format } from './answers/format-name.ts';
import type { Answer } from './answers/written-answer.ts';
import type { OpenFile } from './files/open-file.ts';
import type { RawDelivery } from './webhook.ts';

export type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

/**
 * A request as routes get it. Routes receive and return plain data. The server (server.ts) handles sockets, limits and
 * authentication.
 */
export interface HttpRequest {
  readonly method: Method;
  readonly path: string;
  readonly query: URLSearchParams;
  /** Values of the segments `:name` and `*name` in the route's path. */
  readonly params: Readonly<Record<string, string>>;
  /** The body, parsed by its content type (body.ts); undefined if there is none. */
  readonly body: unknown;
  /** The Accept header; empty if missing. */
  readonly accept: string;
  readonly remoteAddress: string;
  /** It came over the TLS of the agents. */
  readonly encrypted?: boolean;
  /** The sender: "loopback", "anyone", "cluster", "token", or the name of a token. */
  readonly principal: string;
  /** What the token allows; absent: there was no token. */
  readonly grant?: Grant | undefined;
  /** The headers of the same names; absent: not sent. */
  readonly idempotencyKey?: string | undefined;
  readonly deadline?: string | undefined;
  /** Another agent passed the request on, because it considers this one the leader. */
  readonly passedOn?: boolean;
  /** For handlers that serialise the answer themselves. */
  readonly wanted?: WantedForm;
  /** Only for routes with `isLogin`. */
  readonly browser?: Browser;
  /** Only for routes with `isWebhook`, which get no `body`. */
  readonly delivery?: RawDelivery;
  /** Only for routes below `appLoginPath`: the request about which the router asks. */
  readonly visit?: AppVisit;
  /** The start of the session with which a browser has sent it. */
  readonly session?: number | undefined;
  /** Calls the listener if the client disconnects before it has its answer. */
  readonly onGone?: (listener: () => void) => void;
}

/** The format for an answer of plain data. */
export interface WantedForm {
  /** Null: the client accepts none of the supported formats. */
  readonly format: Format | null;
  /** Whether the path's suffix selected the format. */
  readonly bySuffix: boolean;
  /** Whether the client accepts gzip. A handler that uses it must set `content-encoding`. */
  readonly gzip?: boolean;
}

export interface JsonReply<T = unknown> {
  readonly status: number;
  readonly json: T;
  /** The same value, already serialised in the format of `wanted`. */
  readonly bytes?: Buffer;
  /** The value for CBOR if it differs. It may contain bytes and bigints. */
  readonly cbor?: () => unknown;
  /** For the audit log, if the request itself has shown who sent it. */
  readonly principal?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The body of a status from 400. The server derives a missing code from the status (refusal.ts). */
export type Refusal = { readonly error: string; readonly code?: string };

/** What a handler returns, if the answer of its endpoint has this type. */
export type Reply<T> = JsonReply<T> | JsonReply<Refusal> | OtherReply;
export type HttpReply = JsonReply | OtherReply;

export type OtherReply =
  | {
      readonly status: number;
      readonly text: string | Buffer;
      /** Nothing else uses the bytes of `text`, so they can move to another thread without a copy. */
      readonly isDisposable?: true;
      readonly contentType: string;
      /** An HTML page that loads scripts and styles of this origin. */
      readonly page?: boolean;
      readonly headers?: Readonly<Record<string, string>>;
    }
  /** The file, or the range that the request selects. The server closes it. */
  | { readonly status: 200; readonly file: OpenFile; readonly contentType: string }
  | { readonly status: 307 | 308; readonly location: string }
  /** Already serialised as `wanted` requests. */
  | {
      readonly status: number;
      readonly answer: Answer;
      readonly error: string | null;
      readonly action: string | null;
      readonly principal?: string | undefined;
    };

/** The functions of agent/reading/own-apps.ts. Each removes the other apps from one kind of answer. */
export type AppFilter =
  | ('alerts' | 'apps' | 'builds' | 'connections' | 'datacenters' | 'events' | 'images' | 'operations' | 'overview')
  | ('problems' | 'schedule' | 'status' | 'usage' | 'volumes');

/** What an answer with the access `read` shows to somebody who may not act on all apps. */
export interface Disclosure {
  /**
   * For those who see only some apps. `whole`: the answer is about no app, or about the one that the path names. Absent:
   * they are refused.
   */
  readonly confined?: 'whole' | AppFilter;
  /** The answer may have values or output of apps, which are removed. A file is refused instead. */
  readonly hasValues?: true;
  /** A parameter of the query that would give the answer a shape which cannot be filtered. */
  readonly ignored?: string;
}

export interface RouteTraits {
  /** For `act`: the route itself checks tokens for single roles of the scheduler. Other routes refuse such tokens. */
  readonly byRole?: boolean;
  /** For `act`: it only returns the output of containers, so the right to read that is enough. */
  readonly isOutput?: boolean;
  /** For `open`: browsers log in or out with it. The published address offers only these open routes, and webhooks. */
  readonly isLogin?: boolean;
  /** For `open`, below `webhooksPath`: a forge calls it, and it verifies the unparsed request itself. */
  readonly isWebhook?: boolean;
  /** It is refused to those who see only some apps. */
  readonly spansCluster?: boolean;
  /** Users of this host never need a token for it, as for health checks. */
  readonly localAlways?: boolean;
  /** No event announces the changes of its answer, so equal requests must not share one. */
  readonly unshared?: boolean;
  /** One line for the description of the API. */
  readonly summary: string;
  /** Also accepts a body of type application/x-www-form-urlencoded; its parameters are added to `query`. */
  readonly form?: boolean;
  /** Reads the body as JSON even if its type is another one, as `curl -d` sends it. Origin and token are checked first. */
  readonly anyType?: boolean;
  /** Limit for bodies of requests with a valid token. Default, and the limit for all other requests: 64 KiB. */
  readonly maxBodyBytes?: number;
}

/** As the server sees it. `route` (implement.ts) makes one from the declaration of an endpoint. */
export interface Route extends RouteTraits {
  readonly method: Method;
  /**
   * "/v1/schedule/:hash". "/v1/log/global/*file" matches the complete rest of the path, including a suffix that names a
   * format.
   */
  readonly path: string;
  readonly access: Access;
  readonly shows?: Disclosure;
  handle(request: HttpRequest): HttpReply | Promise<HttpReply>;
}

/**
 * A WebSocket stream of JSON messages. `send` drops all but the newest message if the client is slow. If the message is
 * a function, it is called when the message is sent, so that it can include all changes since the last one.
 */
export interface Stream extends Pick<Route, 'isOutput' | 'spansCluster' | 'shows'> {
  /** A path with the end "/*" matches all paths that continue there. */
  readonly path: string;
  /** Default: read. */
  readonly access?: Exclude<Access, 'cluster' | 'open'>;
  /**
   * If the stream's subject is `PREFIX` + `ROLE[/…]`, it needs `act` for that role of the scheduler instead of `access`.
   * The subject is the part of the path that "*" matches, or else the query parameter `name`.
   */
  readonly rolePrefix?: string;
  readonly summary: string;
  /** In order of preference. A client that offers only others is refused; one that offers none is accepted. */
  readonly subprotocols?: readonly string[];
  /**
   * The stream limits its unacknowledged data to this size, so a client may leave that much more unread. Its `receive`
   * gets binary messages as bytes.
   */
  readonly bulkBytes?: number;
  /** Returns a function to call when the client disconnects, or the handlers of its messages. */
  open(query: URLSearchParams, send: (message: unknown) => void, socket: StreamSocket): (() => void) | StreamClient;
}

export interface StreamClient {
  receive(text: string): void;
  /** Everything has been sent. */
  drained?(): void;
  leave(): void;
}

/** The code with which a stream is refused. RFC 6455, section 7.4 */
export const policyViolation = 1008;

/** For streams with their own protocol. */
export interface StreamSocket {
  /** The negotiated subprotocol; null: none. */
  readonly subprotocol: string | null;
  readonly remoteAddress: string;
  /** The path that the client has asked for. */
  readonly path: string;
  /** The sender, as in HttpRequest. */
  readonly principal: string;
  readonly grant?: Grant | undefined;
  /** Bytes that the client has not accepted. */
  backlog(): number;
  /** Always sends the message. A client with too much unread data is then disconnected. */
  post(message: string | Uint8Array): void;
  /** `code` is one of RFC 6455, section 7.4, or of the stream's protocol. */
  close(code: number, reason: string): void;
}

export function json<T>(value: T, status = 200): JsonReply<T> {
  return { status, json: value };
}
export function problem(status: number, error: string, code?: string): JsonReply<Refusal> {
  return { status, json: code === undefined ? { error } : { error, code } };
}

/** Ends a request from a function that its handler has called. */
export class RequestFailure extends Error {
  readonly reply: JsonReply<Refusal>;

  constructor(status: number, error: string, more: object = {}) {
    super(error);
    this.reply = json({ error, ...more }, status);
  }
}
