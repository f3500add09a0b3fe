import type { ExecutionResult, GraphQLError } from 'graphql';
import { parseJson } from '../../base/json.ts';
import { tryParse } from '../../base/schema.ts';
import { type Asked, askedOf, clientMessageSchema } from './messages.ts';

/** A message of a client, independent of the protocol. */
export type Said =
  | { readonly kind: 'init' }
  | { readonly kind: 'start'; readonly id: string; readonly asked: Asked }
  /** The operation is invalid, but its id is known. */
  | { readonly kind: 'unreadable'; readonly id: string; readonly reason: string }
  | { readonly kind: 'stop'; readonly id: string }
  | { readonly kind: 'ping'; readonly payload: unknown }
  | { readonly kind: 'pong' }
  | { readonly kind: 'terminate' }
  | { readonly kind: 'bad'; readonly reason: string };

/** The messages of a protocol. */
export interface Words {
  /** Whether a client must send `init` before an operation. */
  readonly greetingNeeded: boolean;
  /** Sent in reply to `init`. */
  ack(): readonly string[];
  data(id: string, result: ExecutionResult): string;
  /** The operation could not be started. */
  failed(id: string, errors: readonly GraphQLError[]): string;
  complete(id: string): string;
  /** Null: the protocol has no such message. */
  keepAlive(): string | null;
  pong(payload: unknown): string;
  /** How to react to an invalid message: with a text, or by closing with a code. */
  misunderstood(reason: string): { readonly text: string } | { readonly code: number };
}

function said(message: Readonly<Record<string, unknown>>): string {
  return JSON.stringify(message);
}

/** The protocol of subscriptions-transport-ws (PROTOCOL.md), whose name in the handshake is `graphql-ws`. */
export const olderWords: Words = {
  greetingNeeded: false,
  ack: () => [said({ type: 'connection_ack' }), said({ type: 'ka' })],
  data: (id, payload) => said({ type: 'data', id, payload }),
  failed: (id, [first]) => said({ type: 'error', id, payload: { message: first?.message ?? 'not readable' } }),
  complete: (id) => said({ type: 'complete', id }),
  keepAlive: () => said({ type: 'ka' }),
  pong: () => said({ type: 'ka' }),
  misunderstood: (reason) => ({ text: said({ type: 'connection_error', payload: { message: reason } }) }),
};

/** The protocol of graphql-ws (PROTOCOL.md), whose name in the handshake is `graphql-transport-ws`. */
export const modernWords: Words = {
  greetingNeeded: true,
  ack: () => [said({ type: 'connection_ack' })],
  data: (id, payload) => said({ type: 'next', id, payload }),
  failed: (id, payload) => said({ type: 'error', id, payload }),
  complete: (id) => said({ type: 'complete', id }),
  keepAlive: () => null,
  pong: (payload) => said(payload === undefined ? { type: 'pong' } : { type: 'pong', payload }),
  misunderstood: () => ({ code: 4400 }),
};

/** Parses any text. */
export function hear(text: string, words: Words): Said {
  let message: unknown;
  try {
    message = parseJson(text);
  } catch (error) {
    return { kind: 'bad', reason: `not JSON: ${(error as Error).message}` };
  }
  const known = tryParse(clientMessageSchema, message);
  if (known === undefined) return { kind: 'bad', reason: 'a message is {"type": NAME, …}' };
  const { type, id, payload } = known;
  switch (words === modernWords ? type : olderNames.get(type)) {
    case 'connection_init':
      return { kind: 'init' };
    case 'subscribe': {
      if (!id) return { kind: 'bad', reason: 'an operation has an id' };
      const asked = askedOf(payload);
      return typeof asked === 'string' ? { kind: 'unreadable', id, reason: asked } : { kind: 'start', id, asked };
    }
    case 'complete':
      return id !== undefined ? { kind: 'stop', id } : { kind: 'bad', reason: 'an operation has an id' };
    case 'ping':
      return { kind: 'ping', payload };
    case 'pong':
      return { kind: 'pong' };
    case 'connection_terminate':
      return words === modernWords ? { kind: 'bad', reason: 'no such message' } : { kind: 'terminate' };
    default:
      return { kind: 'bad', reason: `no message of the type ${JSON.stringify(type)}` };
  }
}

/** The older names of the same messages. */
const olderNames: ReadonlyMap<string, string> = new Map([
  ['connection_init', 'connection_init'],
  ['start', 'subscribe'],
  ['stop', 'complete'],
  ['connection_terminate', 'connection_terminate'],
]);
