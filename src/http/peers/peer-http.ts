import { Agent, type AgentOptions, type ClientRequestArgs, type IncomingMessage, request } from 'node:http';
import type { Duplex } from 'node:stream';
import { joinAddr } from '../../base/address.ts';
import { errorText } from '../../base/error-text.ts';
import { checkReply, proofHeaders, prove } from '../access/cluster-auth.ts';
import type { PeerConnector } from './peer-connector.ts';

export interface PeerHttpOptions {
  /** The first key signs, all keys are accepted in replies. Empty: unsigned, for a cluster on a single machine. */
  readonly keys: readonly Uint8Array[];
  /** Opens the connections; default: without TLS. */
  readonly connector?: PeerConnector | undefined;
}

export interface PeerClient {
  /** `addr` is "ip:port". Rejects with a PeerError. */
  getJson(addr: string, path: string, timeoutMs: number, maxBytes: number): Promise<unknown>;
  postJson(addr: string, path: string, body: unknown, timeoutMs: number, maxBytes: number): Promise<unknown>;
  /**
   * For requests that must not be repeated, and for slow answers. Uses a separate connection, so that nothing is sent
   * again after an error, and other requests do not wait for it.
   */
  postOnce(addr: string, path: string, body: unknown, timeoutMs: number, maxBytes: number): Promise<unknown>;
  /** Closes the idle connections. */
  stop(): void;
}

export interface PeerBytes {
  /** For the next part of a stream. It is never repeated, because the peer may have advanced its stream. */
  postForBytes(addr: string, path: string, body: unknown, timeoutMs: number, maxBytes: number): Promise<Buffer>;
}

export interface RelayedRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly body: unknown;
  /** `FIRST-LAST`, in bytes. */
  readonly range: string | null;
}

export interface RelayedAnswer {
  readonly status: number;
  readonly bytes: Buffer;
  readonly isJson: boolean;
  readonly contentRange: string | null;
}

export interface PeerRelay {
  /** Resolves with every signed answer, whatever its status. Other requests do not wait for it. */
  relay(addr: string, asked: RelayedRequest, timeoutMs: number, maxBytes: number): Promise<RelayedAnswer>;
}

/** Why there is no usable answer. `status` is set if the peer refused the request. */
export class PeerError extends Error {
  readonly addr: string;
  readonly path: string;
  readonly status: number | null;
  /** The words of the peer, if it has refused the request. */
  readonly refusal: string;

  constructor(addr: string, path: string, reason: string, status: number | null = null, refusal = reason) {
    super(`${addr}${path}: ${reason}`);
    this.name = 'PeerError';
    this.addr = addr;
    this.path = path;
    this.status = status;
    this.refusal = refusal;
  }
}

/**
 * The server closes an idle connection after 10 s. Ours must close earlier, so that no request meets a closing
 * connection.
 */
const keepIdleMs = 5_000;
/** Limit for each peer. Further requests wait. While a peer is first contacted, there may be more for a moment. */
const connectionsPerPeer = 8;
/** Each of these requests belongs to a waiting user or script. */
const singlesPerPeer = 200;

interface Call {
  readonly method: 'GET' | 'POST';
  readonly addr: string;
  readonly path: string;
  readonly body: Buffer;
  readonly timeoutMs: number;
  readonly maxBytes: number;
  /** Default: the JSON of a successful answer. */
  readonly wanted?: 'bytes' | 'answer';
  readonly range?: string | null;
}

/**
 * An HTTP client for other agents with persistent connections. Requests and replies are signed with the cluster key.
 */
export function peerHttp({ keys, connector }: PeerHttpOptions): PeerClient & PeerBytes & PeerRelay {
  const persistent: AgentOptions = {
    keepAlive: true,
    maxSockets: connectionsPerPeer,
    maxFreeSockets: connectionsPerPeer,
    timeout: keepIdleMs,
  };
  const separate: AgentOptions = { keepAlive: false, maxSockets: singlesPerPeer };
  const agent = connector === undefined ? new Agent(persistent) : new ConnectorAgent(connector, persistent);
  const single = connector === undefined ? new Agent(separate) : new ConnectorAgent(connector, separate);
  const call = (what: Call) => once(agent, keys, what, performance.now() + what.timeoutMs, true);
  const callOnce = (through: Agent, what: Call) => once(through, keys, what, performance.now() + what.timeoutMs, false);
  return {
    getJson: (addr, path, timeoutMs, maxBytes) =>
      call({ method: 'GET', addr, path, body: Buffer.alloc(0), timeoutMs, maxBytes }),
    postJson: async (...request) => call(postOf(...request)),
    async postForBytes(...request) {
      return (await callOnce(agent, { ...postOf(...request), wanted: 'bytes' })) as Buffer;
    },
    postOnce: async (...request) => callOnce(single, postOf(...request)),
    async relay(addr, { method, path, body, range }, timeoutMs, maxBytes) {
      const sent = method === 'POST' ? Buffer.from(JSON.stringify(body ?? {})) : Buffer.alloc(0);
      const what: Call = { method, addr, path, body: sent, timeoutMs, maxBytes, range, wanted: 'answer' };
      return (await callOnce(single, what)) as RelayedAnswer;
    },
    stop() {
      agent.destroy();
      single.destroy();
    },
  };
}

class ConnectorAgent extends Agent {
  readonly #connector: PeerConnector;

  constructor(connector: PeerConnector, options: AgentOptions) {
    super(options);
    this.#connector = connector;
  }

  override createConnection(
    { host, port }: ClientRequestArgs,
    done?: (error: Error | null, socket: Duplex) => void,
  ): undefined {
    // After an error, Node.js does not use the second value.
    const failed = (error: Error) => done?.(error, undefined as unknown as Duplex);
    this.#connector.connect(joinAddr(host ?? '', Number(port)), false).then((socket) => done?.(null, socket), failed);
  }

  override keepSocketAlive(socket: Duplex): boolean {
    // The types say that there is no result, but Node.js closes the connection if it is false.
    return !this.#connector.isOutdated(socket) && (super.keepSocketAlive(socket) as unknown as boolean);
  }
}

function once(
  agent: Agent,
  keys: readonly Uint8Array[],
  call: Call,
  deadline: number,
  mayRetry: boolean,
): Promise<unknown> {
  const { method, addr, path, body } = call;
  const key = keys[0];
  const proof = key === undefined ? null : prove(key, { method, target: path, host: addr, body }, Date.now());
  return new Promise((resolve, reject) => {
    const fail = (reason: string, status: number | null = null) => reject(new PeerError(addr, path, reason, status));
    let url: URL;
    try {
      url = new URL(`http://${addr}`);
    } catch {
      return fail('not an address');
    }
    const sent = request({
      agent,
      method,
      // Brackets are part of the URL, but not of the address.
      hostname: url.hostname.replace(/^\[|\]$/g, ''),
      port: url.port === '' ? 80 : url.port,
      path,
      headers: {
        host: addr,
        accept: 'application/json',
        ...(call.range ? { range: `bytes=${call.range}` } : {}),
        ...(method === 'POST' ? { 'content-type': 'application/json', 'content-length': String(body.length) } : {}),
        ...(proof === null
          ? {}
          : {
              [proofHeaders.date]: proof.date,
              [proofHeaders.nonce]: proof.nonce,
              [proofHeaders.mac]: proof.mac,
            }),
      },
    });
    // A single deadline for connecting, sending and reading, so that a slow peer cannot block a query.
    const timer = setTimeout(
      () => {
        fail(`no answer within ${call.timeoutMs} ms`);
        sent.destroy();
      },
      Math.max(1, deadline - performance.now()),
    );
    sent.on('error', (error: NodeJS.ErrnoException) => {
      clearTimeout(timer);
      // The peer may have closed the idle connection at the same moment. Such requests only read, so repeating them is
      // safe.
      if (mayRetry && sent.reusedSocket && error.code === 'ECONNRESET' && deadline > performance.now()) {
        once(agent, keys, call, deadline, false).then(resolve, reject);
      } else fail(error.message);
    });
    sent.on('response', (reply) => {
      collect(reply, call.maxBytes)
        .then((bytes) => resolve(accepted(reply, bytes, call, keys, proof?.nonce ?? null)))
        .catch((error: unknown) => {
          sent.destroy();
          if (error instanceof PeerError) reject(error);
          else fail(errorText(error));
        })
        .finally(() => clearTimeout(timer));
    });
    sent.end(body.length > 0 ? body : undefined);
  });
}

function postOf(addr: string, path: string, body: unknown, timeoutMs: number, maxBytes: number): Call {
  return { method: 'POST', addr, path, body: Buffer.from(JSON.stringify(body)), timeoutMs, maxBytes };
}

function collect(reply: IncomingMessage, maxBytes: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let size = 0;
    reply.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size > maxBytes) {
        reject(new Error(`the answer is larger than ${maxBytes} bytes`));
        reply.destroy();
      } else chunks.push(chunk);
    });
    reply.on('end', () => resolve(Buffer.concat(chunks)));
    reply.on('error', reject);
    reply.on('aborted', () => reject(new Error('the answer broke off')));
  });
}

function accepted(
  reply: IncomingMessage,
  bytes: Buffer,
  { addr, path, wanted }: Call,
  keys: readonly Uint8Array[],
  nonce: string | null,
): unknown {
  const status = reply.statusCode ?? 0;
  const mac = reply.headers[proofHeaders.mac];
  const isPassedOn = wanted === 'answer' && (nonce === null || mac !== undefined);
  if ((status < 200 || status > 299) && !isPassedOn)
    throw new PeerError(addr, path, `${status} ${errorOf(bytes).slice(0, 200)}`, status, errorOf(bytes));
  if (nonce !== null && (typeof mac !== 'string' || !checkReply(keys, nonce, status, bytes, mac))) {
    throw new PeerError(addr, path, 'the answer is not signed with a key of this cluster');
  }
  if (wanted === 'bytes') return bytes;
  if (wanted === 'answer') {
    const { 'content-type': type = '', 'content-range': contentRange = null } = reply.headers;
    return { status, bytes, isJson: type.startsWith('application/json'), contentRange } satisfies RelayedAnswer;
  }
  try {
    return JSON.parse(bytes.toString('utf8'));
  } catch {
    throw new PeerError(addr, path, 'the answer is not JSON');
  }
}

function errorOf(bytes: Buffer): string {
  try {
    const value: unknown = JSON.parse(bytes.toString('utf8'));
    if (typeof value === 'object' && value !== null && 'error' in value) return String(value.error).slice(0, 2_000);
  } catch {
    // Invalid or truncated. The status is sufficient.
  }
  return '';
}
