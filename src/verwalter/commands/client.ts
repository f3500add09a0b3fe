import { accessSync, constants } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import type { Socket } from 'node:net';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { hostOf, isLoopback } from '../../base/address.ts';
import { readTextFile } from '../../base/text-file.ts';
import { readTokens } from '../../http/access/token.ts';

/** The HTTP client that commands use to query an agent. */
export interface AgentClient {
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

/** No agent answered, or the response was not HTTP. */
export class AgentUnreachable extends Error {}

const defaultTimeoutMs = 10_000;
/** The input of a scheduler for a thousand nodes with their metrics is a few dozen MiB. */
const mostBytes = 512 * 1024 * 1024;

/** Accepts "HOST", "HOST:PORT" or a URL, and throws otherwise. */
export function agentUrl(text: string): string {
  const url = new URL(/^https?:\/\//.test(text) ? text : `http://${text}`);
  if (url.protocol !== 'http:') throw new Error(`${text}: expected an http URL`);
  if (url.port === '' && !/:80(\/|$)/.test(text)) url.port = '8379';
  return url.origin;
}

/** Picks the secret to send from an agent's token file. Throws if the choice is ambiguous. */
export function secretOf(file: string, name: string | undefined): string {
  const tokens = readTokens(readTextFile(file), file);
  const found = name === undefined ? tokens : tokens.filter((token) => token.name === name);
  const [first] = found;
  if (first === undefined) throw new Error(`${file}: no token has the name ${name}`);
  const names = [...new Set(found.map((token) => token.name))];
  if (names.length > 1) throw new Error(`${file}: contains several tokens; choose one with --as: ${names.join(', ')}`);
  return first.secret;
}

export const hostTokens = '/etc/verwalter/tokens';

/** The first token file that this user can read, or null. */
export function readableTokens(): string | null {
  const files = [join(homedir(), '.config/stellwerk/tokens'), hostTokens];
  return files.find(isReadable) ?? null;
}

function isReadable(file: string): boolean {
  try {
    accessSync(file, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}

/** A user who can read the file may use any of its tokens. */
export function strongestSecret(file: string): string | null {
  const tokens = readTokens(readTextFile(file), file);
  return (tokens.find(({ role }) => role === 'admin') ?? tokens[0])?.secret ?? null;
}

/**
 * Returns a secret for a local agent that requires a token, or null. A secret is sent to other hosts only if the user
 * names a file.
 */
export function localSecret(url: string): string | null {
  const host = hostOf(new URL(url).host) ?? '';
  if (host !== 'localhost' && !isLoopback(host)) return null;
  try {
    const file = readableTokens();
    return file === null ? null : strongestSecret(file);
  } catch {
    // The agent's refusal is more useful than an error about a file that the user did not name.
    return null;
  }
}

/** Like `fetch`, for commands that have no token option. */
export async function fetchLocally(url: string | URL, init: RequestInit = {}): Promise<Response> {
  const reply = await fetch(url, init);
  const secret = reply.status === 401 ? localSecret(String(url)) : null;
  if (secret === null) return reply;
  return fetch(url, { ...init, headers: { authorization: `Bearer ${secret}` } });
}

/** `spare`: sent only if the agent refuses a request without a token. `tunnel` opens connections in place of TCP. */
export function agentClient(
  url: string,
  secret: string | null,
  spare: string | null = null,
  tunnel?: () => Socket,
): AgentClient {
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
      const fail = (error: Error): void => reject(new AgentUnreachable(`${url}: ${error.message}`));
      const headers = { ...own, ...(body === null ? {} : { 'content-type': 'application/json' }), ...options.headers };
      const sent = request(
        new URL(path, tunnel === undefined ? url : 'http://localhost'),
        { method, headers, ...transport },
        (reply) => {
          const chunks: Buffer[] = [];
          let size = 0;
          reply.on('data', (chunk: Buffer) => {
            size += chunk.length;
            if (size > mostBytes) sent.destroy(new Error(`the answer is larger than ${mostBytes / 1024 / 1024} MiB`));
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

/** Formats an agent's error response for display. */
export function errorOf({ status, value }: ClientReply): string {
  const { error } = (typeof value === 'object' && value !== null ? value : {}) as { readonly error?: unknown };
  return typeof error === 'string' ? `${error} (HTTP ${status})` : `HTTP ${status}`;
}
