// Requests of commands and operations, with the types of their endpoints.
import {
  type Answer,
  type AnyInput,
  type GetName,
  type Input,
  type Omissible,
  type PostName,
  targetText,
} from '../http/endpoint.ts';
import type { Refusal } from '../http/route.ts';
import { type AgentClient, accepted, type ClientReply, type PostOptions } from './agent.ts';

type Name = GetName | PostName;
type Client<N> = Pick<AgentClient, N extends GetName ? 'get' : 'post'>;
type Options<N extends Name> = Input<N> & (N extends GetName ? Pick<PostOptions, 'timeoutMs'> : PostOptions);

export type Replied<A> = ClientReply &
  (
    | { readonly ok: true; readonly value: A }
    /** A proxy may refuse in its own way, so each field of `refusal` can be missing. */
    | { readonly ok: false; readonly refusal: Partial<Refusal> & Readonly<Record<string, unknown>> }
  );

/** For a caller that handles refusals itself. */
export async function ask<N extends Name>(
  client: Client<N>,
  name: N,
  ...[options]: Omissible<Options<N>>
): Promise<Replied<Answer<N>>> {
  const { params: _params, query: _query, body = {}, ...more } = (options ?? {}) as AnyInput & PostOptions;
  const [agent, path] = [client as AgentClient, targetText(name, (options ?? {}) as AnyInput)];
  const reply = await (name.startsWith('GET ') ? agent.get(path, more.timeoutMs) : agent.post(path, body, more));
  const { status, value } = reply;
  if (status >= 200 && status < 300) return { ...reply, ok: true, value: value as Answer<N> };
  return { ...reply, ok: false, refusal: typeof value === 'object' && value !== null ? { ...value } : {} };
}

/** Returns the answer, and throws the error of a refusal. */
export async function call<N extends Name>(
  client: Client<N>,
  name: N,
  ...options: Omissible<Options<N>>
): Promise<Answer<N>> {
  const reply = await ask(client, name, ...options);
  return reply.ok ? reply.value : (accepted(reply) as never);
}
