import { type IncomingMessage, request as plainRequest } from 'node:http';
import { request as tlsRequest } from 'node:https';
import type { Socket } from 'node:net';
import { errorText } from '../base/error-text.ts';
import { allowSlowHandshakes } from '../base/slow-handshakes.ts';
import type { Clocked } from './clock.ts';
import { AgentUnreachable, PartlyDone } from './exits.ts';

/** The HTTP client that commands use to query an agent. */
export interface AgentClient extends Clocked {
  get(path: string, timeoutMs?: number): Promise<ClientReply>;
  post(path: string, body: unknown, options?: PostOptions): Promise<ClientReply>;
}

export interface PostOptions {
  readonly timeoutMs?: number;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface ClientReply {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  /** The body: parsed if it is JSON, text otherwise, null if it is empty. */
  readonly value: unknown;
}

const defaultTimeoutMs = 10_000;
/** The input of a scheduler for a thousand nodes with their metrics is a few dozen MiB. */
const maxBytes = 512 * 1024 * 1024;

/** `spare`: sent only if the agent refuses a request without a token. `tunnel` opens connections in place of TCP. */
export function agentClient(
  url: string,
  secret: string | null,
  spare: string | null = null,
  tunnel?: () => Socket,
): AgentClient {
  allowSlowHandshakes();
  const request = url.startsWith('https:') ? tlsRequest : plainRequest;
  const transport = tunnel === undefined ? { agent: false } : { createConnection: tunnel };
  const ask = async (...words: [method: 'GET' | 'POST', path: string, body: string | null, options: PostOptions]) => {
    const reply = await send(secret, ...words);
    return reply.status === 401 && spare !== null ? send(spare, ...words) : reply;
  };
  const send = (
    sentSecret: string | null,
    method: 'GET' | 'POST',
    path: string,
    body: string | null,
    options: PostOptions,
  ): Promise<ClientReply> =>
    new Promise((resolve, reject) => {
      const own: Readonly<Record<string, string>> =
        sentSecret === null ? {} : { authorization: `Bearer ${sentSecret}` };
      const timeoutMs = options.timeoutMs ?? defaultTimeoutMs;
      const fail = (error: Error): void => reject(new AgentUnreachable(`${url}: ${errorText(error)}`));
      const headers = { ...own, ...(body === null ? {} : { 'content-type': 'application/json' }), ...options.headers };
      const sent = request(
        new URL(path, tunnel === undefined ? url : 'http://localhost'),
        { method, headers, ...transport },
        (reply) => {
          const chunks: Buffer[] = [];
          let size = 0;
          reply.on('data', (chunk: Buffer) => {
            size += chunk.length;
            if (size > maxBytes) sent.destroy(new Error(`the answer is larger than ${maxBytes / 1024 / 1024} MiB`));
            chunks.push(chunk);
          });
          reply.on('error', fail);
          reply.on('end', () => {
            clearTimeout(timer);
            const text = Buffer.concat(chunks).toString();
            resolve({ status: reply.statusCode ?? 0, headers: reply.headers, value: bodyOf(text, reply) });
          });
        },
      );
      const timer = setTimeout(() => sent.destroy(new Error(`no answer within ${timeoutMs / 1000} s`)), timeoutMs);
      sent.on('error', (error) => {
        clearTimeout(timer);
        fail(error);
      });
      sent.end(body ?? undefined);
    });

  return {
    get: (path, timeoutMs) => ask('GET', path, null, timeoutMs === undefined ? {} : { timeoutMs }),
    post: (path, body, options = {}) => ask('POST', path, JSON.stringify(body), options),
  };
}

function bodyOf(text: string, { headers }: IncomingMessage): unknown {
  if (text === '') return null;
  if (!/^application\/json\b/.test(headers['content-type'] ?? '')) return text;
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** The agent explains a refusal in full. Any other status helps to find a fault, such as that of a proxy. */
export function withStatus(error: string, status: number | undefined): string {
  return status === 403 || status === 404 || status === 409 ? error : `${error} (HTTP ${status})`;
}

/** Formats an agent's error response for display. */
export function errorOf({ status, value }: ClientReply): string {
  const { error } = (typeof value === 'object' && value !== null ? value : {}) as { readonly error?: unknown };
  const text = typeof error === 'string' ? withStatus(error, status) : `HTTP ${status}`;
  return status === 401 ? `${text}; name a token with --token-file, or use --to ssh://USER@HOST` : text;
}

/** The value of a successful reply. Throws the error of any other. */
export function accepted(reply: ClientReply): unknown {
  if (reply.status === 200) return reply.value;
  const isUnconfirmed = (reply.value as { readonly unconfirmed?: unknown } | null)?.unconfirmed === true;
  throw new (isUnconfirmed ? PartlyDone : Error)(errorOf(reply));
}
