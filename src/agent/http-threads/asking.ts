import { noteStreamed } from '../../base/stream-buffers.ts';
import { fromReply } from '../../http/answers/answer.ts';
import type { Answer } from '../../http/answers/written-answer.ts';
import type { OpenFile } from '../../http/files/open-file.ts';
import type { PeerSink, PeerStream } from '../../http/peers/peer-streams.ts';
import { type HttpRequest, problem, type Route, type Stream, type StreamSocket } from '../../http/route.ts';
import { urgentParameter } from '../../http/urgent.ts';
import type { FromOwner, RouteFacts, StreamFacts, ToOwner } from './protocol.ts';
import {
  type Question,
  type Rank,
  type RequestQueue,
  type RequestQueueOptions,
  requestQueue,
} from './request-queue.ts';
import { sending, type Written } from './sending.ts';
import { type Asked, type SharedAnswers, sharedAnswers } from './shared-answers.ts';

export interface AskingOptions extends RequestQueueOptions {
  readonly post: (message: ToOwner) => void;
  /** Total size of the answers that are kept until something changes. */
  readonly maxKeptBytes: number;
}

/** The front's connection to a thread that owns the state behind routes and streams; owner.ts is the other end. */
export interface Asking {
  route(facts: RouteFacts, at: number, how: HowAsked): Route;
  /** Further clients are asked to try again later. */
  stream(facts: StreamFacts, at: number, max: number): Stream;
  peerStream(facts: Omit<PeerStream, 'open'>, at: number): PeerStream;
  receive(message: FromOwner): void;
  /** From now on, equal requests need a new answer. */
  changed(): void;
  /** Must be called regularly. */
  expire(): void;
  /** The owner has ended, and with it all open requests. */
  lost(why: string): void;
  counts(): AskingCounts;
}

export interface AskingCounts {
  /** Number of open streams. */
  readonly clients: number;
  readonly waiting: number;
  readonly shared: number;
  readonly refused: number;
  readonly cancelled: number;
}

export interface HowAsked {
  /** Equal requests share one answer until something changes. */
  readonly shared: boolean;
  readonly rank?: Rank;
}

type Reply = Written | { readonly file: OpenFile; readonly contentType: string };

interface Pending {
  readonly question: Question;
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: Error) => void;
}

type Client =
  | { readonly kind: 'reader'; readonly socket: StreamSocket; received: number; acknowledged: number }
  | { readonly kind: 'peer'; readonly sink: PeerSink; received: number; acknowledged: number };

/** From the list of WebSocket close codes at IANA. */
const tryAgainLater = 1013;
/**
 * The longest time for which an answer is reused, even if nothing seems to have changed: files and clocks report no
 * changes.
 */
const longestSharedMs = 2_000;
export function asking({ post, maxKeptBytes, ...queueOptions }: AskingOptions): Asking {
  const queue: RequestQueue = requestQueue(queueOptions);
  const answers: SharedAnswers<Reply> = sharedAnswers({
    bytesOf: (reply) => ('file' in reply || reply.answer.status !== 200 ? null : lengthOf(reply.answer)),
    longestMs: longestSharedMs,
    maxBytes: maxKeptBytes,
  });
  const send = sending();
  const pending = new Map<number, Pending>();
  const reads = new Map<number, (bytes: Buffer) => void>();
  const clients = new Map<number, Client>();
  let lastId = 0;
  let refused = 0;
  let cancelled = 0;

  const ask = (
    at: number,
    { query, onGone: _, ...rest }: HttpRequest,
    how: Pick<Question, 'rank' | 'urgent'>,
  ): Asked<Reply> => {
    lastId += 1;
    const id = lastId;
    const { promise: reply, resolve, reject } = deferred<Reply>();
    const question: Question = {
      ...how,
      send() {
        pending.set(id, { question, resolve, reject });
        post({ kind: 'ask', id, route: at, request: { ...rest, query: query.toString() } });
      },
      refuse(retryAfterS) {
        refused += 1;
        resolve(tooBusy(retryAfterS));
      },
    };
    queue.put(question);
    return {
      reply,
      cancel() {
        // The owner finishes what it has started. There are few such requests.
        if (!queue.cancel(question)) return;
        cancelled += 1;
        resolve(unavailable('the client has gone'));
      },
    };
  };

  const fileOf = (file: Extract<FromOwner, { readonly kind: 'file' }>['file']): OpenFile => ({
    size: file.size,
    modifiedMs: file.modifiedMs,
    etag: file.etag,
    read: (at, length) =>
      new Promise((resolve) => {
        lastId += 1;
        reads.set(lastId, resolve);
        post({ kind: 'read', id: lastId, file: file.id, at, length });
      }),
    async close() {
      post({ kind: 'closeFile', file: file.id });
    },
  });

  const settle = (id: number, tookMs: number): Pending | null => {
    const found = pending.get(id) ?? null;
    pending.delete(id);
    if (found !== null) queue.done(found.question, tookMs);
    return found;
  };

  const taken = (id: number, client: Client): void => {
    if (client.received === client.acknowledged || !clients.has(id)) return;
    const backlog = client.kind === 'reader' ? client.socket.backlog() : client.sink.backlog();
    if (backlog > 0) return;
    client.acknowledged = client.received;
    if (acknowledged.length === 0) queueMicrotask(acknowledge);
    acknowledged.push([id, client.received]);
  };
  let acknowledged: [number, number][] = [];
  const acknowledge = (): void => {
    const counts = acknowledged;
    acknowledged = [];
    post({ kind: 'taken', counts });
  };

  const join = (client: Client): number => {
    lastId += 1;
    clients.set(lastId, client);
    return lastId;
  };
  const faceOf = (id: number, client: Client) => ({
    receive(message: string | Uint8Array) {
      post({ kind: 'said', client: id, message });
      noteStreamed(message.length);
    },
    drained: () => taken(id, client),
    leave() {
      if (clients.delete(id)) post({ kind: 'left', client: id });
    },
  });

  return {
    route: (facts, at, { shared, rank }) => ({
      ...facts,
      async handle(request) {
        const changes = facts.method !== 'GET' && facts.access !== 'read';
        const isUrgentRead = request.principal === 'cluster' && request.query.has(urgentParameter);
        const how = {
          rank: rank ?? rankOf(request),
          urgent: changes || isUrgentRead || facts.access === 'cluster' || rank === 'health',
        };
        const { principal, onGone = () => {} } = request;
        const alone = async (): Promise<Reply> => {
          const { reply, cancel } = ask(at, request, how);
          onGone(cancel);
          return reply;
        };
        const together = async (): Promise<Reply> => {
          const { reply, cancel, isFirst, reuse } = answers.get(keyOf(at, request), () => ask(at, request, how));
          onGone(cancel);
          const found = await reply;
          if (isPersonal(found)) return isFirst ? found : alone();
          return 'answer' in found ? { ...found, answer: { ...found.answer, reuse } } : found;
        };
        const found = await (shared && !changes ? together() : alone());
        // A client that changes something must see the change in its next request.
        if (changes) answers.changed();
        return 'file' in found ? { status: 200, ...found } : send(found, principal);
      },
    }),
    stream(facts, at, max) {
      let count = 0;
      return {
        ...facts,
        open(query, _send, socket) {
          if (count >= max) {
            refused += 1;
            socket.close(tryAgainLater, `more than ${max} clients of ${facts.path}`);
            return () => {};
          }
          count += 1;
          const client: Client = { kind: 'reader', socket, received: 0, acknowledged: 0 };
          const id = join(client);
          const { subprotocol, remoteAddress, path, principal, grant } = socket;
          const asked = { subprotocol, remoteAddress, path, principal, grant };
          post({ kind: 'open', client: id, stream: at, query: query.toString(), ...asked });
          const face = faceOf(id, client);
          return {
            ...face,
            leave() {
              count -= 1;
              face.leave();
            },
          };
        },
      };
    },
    peerStream: (facts, at) => ({
      ...facts,
      open(sink) {
        const client: Client = { kind: 'peer', sink, received: 0, acknowledged: 0 };
        const id = join(client);
        post({ kind: 'openPeer', client: id, stream: at });
        return faceOf(id, client);
      },
    }),
    receive(message) {
      switch (message.kind) {
        case 'waits': {
          const found = pending.get(message.id);
          if (found !== undefined) queue.waits(found.question, message.tookMs);
          break;
        }
        case 'answer': {
          const { answer, error, action, principal } = message;
          const { body } = answer;
          noteStreamed(body.length);
          const bytes = typeof body === 'string' ? body : bufferOf(body as Uint8Array);
          settle(message.id, message.tookMs)?.resolve({ answer: { ...answer, body: bytes }, error, action, principal });
          break;
        }
        case 'file': {
          const file = fileOf(message.file);
          settle(message.id, message.tookMs)?.resolve({ file, contentType: message.contentType });
          break;
        }
        case 'failed':
          settle(message.id, message.tookMs)?.reject(message.error);
          break;
        case 'bytes':
          reads.get(message.id)?.(message.bytes === null ? Buffer.alloc(0) : bufferOf(message.bytes));
          reads.delete(message.id);
          break;
        case 'tell':
          noteStreamed(message.message.length);
          for (const id of message.clients) {
            const client = clients.get(id);
            if (client === undefined) continue;
            client.received += 1;
            if (client.kind === 'reader') client.socket.post(message.message);
            else client.sink.send(message.message as Uint8Array);
            taken(id, client);
          }
          break;
        case 'end': {
          const client = clients.get(message.client);
          if (client?.kind === 'reader') client.socket.close(message.code, message.reason);
          else client?.sink.close(message.reason);
          break;
        }
        default:
          message satisfies never;
      }
    },
    changed: () => answers.changed(),
    expire: () => queue.expire(),
    lost(why) {
      for (const { resolve } of [...pending.values()]) resolve(unavailable(why));
      pending.clear();
      for (const resolve of reads.values()) resolve(Buffer.alloc(0));
      reads.clear();
      for (const client of [...clients.values()]) {
        if (client.kind === 'reader') client.socket.close(tryAgainLater, why);
        else client.sink.close(why);
      }
      clients.clear();
      answers.changed();
      queue.reset();
    },
    counts: () => ({ clients: clients.size, waiting: queue.waiting(), shared: answers.shared(), refused, cancelled }),
  };
}

/** Peers come first, because the cluster depends on them. Administrators come before readers. */
function rankOf({ principal, grant }: HttpRequest): Rank {
  if (principal === 'cluster') return 'peer';
  return grant !== undefined && grant.role !== 'view' ? 'admin' : 'reader';
}

/** Everything that a handler may use, except the address. Handlers use that only for limits, which answer with 429. */
function keyOf(at: number, { path, query, body, accept, principal, grant, wanted }: HttpRequest): string {
  return JSON.stringify([at, path, query.toString(), body, accept, principal, grant, wanted]);
}

/** Only one client can read a file, and 429 concerns a single client. */
function isPersonal(reply: Reply): boolean {
  return 'file' in reply || reply.answer.status === 429;
}

function lengthOf({ body }: Answer): number {
  return body.length;
}

function deferred<Value>() {
  let resolve: (value: Value) => void = () => {};
  let reject: (error: Error) => void = () => {};
  const promise = new Promise<Value>((fulfil, refuse) => {
    resolve = fulfil;
    reject = refuse;
  });
  return { promise, resolve, reject };
}

function bufferOf({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer as ArrayBuffer, byteOffset, byteLength);
}

function refusal(error: string, retryAfterS: number): Written {
  const reply = problem(503, error);
  const answer: Answer = fromReply({ ...reply, headers: { 'retry-after': String(retryAfterS) } }, 'json');
  return { answer, error, action: null };
}
function tooBusy(retryAfterS: number): Written {
  return refusal(`too many requests wait for an answer: try again in ${retryAfterS} s`, retryAfterS);
}
function unavailable(why: string): Written {
  return refusal(why, 1);
}
