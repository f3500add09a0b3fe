// Passes a request on to the host of a build, with the rights of its sender.

import { unwrapped } from '../../../agent/operations/messages.ts';
import type { Starter } from '../../../agent/operations/state.ts';
import { BadInput, parse } from '../../../base/schema.ts';
import { route } from '../../../http/implement.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import { type PeerClient, PeerError } from '../../../http/peers/peer-http.ts';
import { type JsonReply, json, problem, type Refusal, RequestFailure, type Route } from '../../../http/route.ts';
import { askHost } from '../../../verwalter/ask-hosts.ts';
import type { Peers } from '../../../verwalter/ports.ts';
import { builderContract as contract } from '../contract.ts';
import type { HostCall } from '../peers/messages.ts';
import type { HostCaller, HostHandler, HostReply } from './ports.ts';

export interface CallOptions {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<PeerClient, 'postOnce'>;
}

export interface HostCalls {
  /** Like `Builder.onHost`. A quick handler should have a short time limit, because a frozen host delays its caller. */
  onHost<C extends HostCall>(call: C, handle: HostHandler<C>, timeoutMs?: number): HostCaller<C>;
  readonly route: Route;
}

/** The status for a body above 64 KiB between agents that lack TLS. */
export const tooLarge = 413;

const peerName = 'POST /v1/peer/builder';
const maxBytes = contract[peerName].maxBodyBytes;

function refusalOf(error: unknown): JsonReply<Refusal> {
  if (error instanceof RequestFailure) return error.reply;
  if (error instanceof BadInput) return problem(400, error.message);
  throw error;
}

export function hostCalls({ peers, http }: CallOptions): HostCalls {
  const handlers = new Map<string, (body: unknown, sender: Starter) => Promise<JsonReply>>();

  function onHost<C extends HostCall>(call: C, handle: HostHandler<C>, timeoutMs = 30_000): HostCaller<C> {
    const { name } = call;
    handlers.set(name, async (body, sender) => handle(parse<C['body']>(call.body, body), sender));
    return async (host, body, sender) => {
      const own = (): Promise<HostReply<C>> => handle(body, sender).catch(refusalOf);
      if (host === peers.self.hostname) return own();
      const reply = await askHost(peers, host, {
        own,
        other: ({ addr }) =>
          askPeer(http, contract, peerName, {
            addr,
            timeoutMs,
            maxBytes,
            isOnce: true,
            body: { name, body, sender },
          }).then(
            (relayed) => unwrapped<C['answer']>(call.answer, relayed),
            (error: unknown) => {
              if (!(error instanceof PeerError) || error.status !== tooLarge) throw error;
              return problem(
                tooLarge,
                `without TLS between the agents, only ${host} itself takes this much. Connect to that host`,
              );
            },
          ),
      });
      if (reply.silence === null) return reply.value;
      return json({ error: `${host} does not answer: ${reply.reason}`, reason: reply.reason }, 502);
    };
  }

  return {
    onHost,
    route: route(contract, peerName, async ({ principal, body: { name, body, sender } }) => {
      if (principal !== 'cluster') return problem(403, 'the builder needs a cluster key');
      const reply = await handlers.get(name)?.(body, sender).catch(refusalOf);
      return json(reply ?? problem(404, `the builder has no call "${name}"`));
    }),
  };
}
