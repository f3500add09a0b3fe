// Passes a request on to the host of a build, with the rights of its sender.
import { maxLineBytes } from '../../apps/builder/task.ts';
import { type PeerClient, PeerError } from '../../http/peers/peer-http.ts';
import { failable, type HttpReply, json, problem, RequestFailure, type Route } from '../../http/route.ts';
import { askHost } from '../../verwalter/ask-hosts.ts';
import type { Peers } from '../../verwalter/ports.ts';
import type { Starter } from '../operations/state.ts';
import type { Builder, HostHandler } from './ports.ts';

export interface CallOptions {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<PeerClient, 'postOnce'>;
}

export interface HostCalls {
  /** Like `Builder.onHost`. A quick handler should have a short time limit, because a frozen host delays its caller. */
  onHost<Body>(name: string, handle: HostHandler<Body>, timeoutMs?: number): ReturnType<Builder['onHost']>;
  readonly route: Route;
}

interface Call {
  readonly name: string;
  readonly body: unknown;
  readonly sender: Starter;
}

/** The status for a body above 64 KiB between agents that lack TLS. */
export const tooLarge = 413;

const peerPath = '/v1/peer/builder';
const maxBytes = 2 * maxLineBytes;

export function hostCalls({ peers, http }: CallOptions): HostCalls {
  const handlers = new Map<string, HostHandler<never>>();

  async function perform({ name, body, sender }: Call): Promise<HttpReply> {
    try {
      return (await handlers.get(name)?.(body as never, sender)) ?? problem(404, `the builder has no call "${name}"`);
    } catch (error) {
      if (error instanceof RequestFailure) return error.reply;
      throw error;
    }
  }

  return {
    onHost(name, handle, timeoutMs = 30_000) {
      handlers.set(name, handle);
      return async (host, body, sender) => {
        const call = { name, body, sender };
        if (host === peers.self.hostname) return perform(call);
        const reply = await askHost(peers, host, {
          own: () => perform(call),
          other: ({ addr }) =>
            (http.postOnce(addr, peerPath, call, timeoutMs, maxBytes) as Promise<HttpReply>).catch((error: unknown) => {
              if (!(error instanceof PeerError) || error.status !== tooLarge) throw error;
              return problem(
                tooLarge,
                `without TLS between the agents, only ${host} itself takes this much. Connect to that host`,
              );
            }),
        });
        if (reply.silence === null) return reply.value;
        return json({ error: `${host} does not answer: ${reply.reason}`, reason: reply.reason }, 502);
      };
    },
    route: {
      method: 'POST',
      path: peerPath,
      access: 'cluster',
      maxBodyBytes: maxBytes,
      summary: 'requests for the builder of this host that other agents pass on',
      handle: failable(async ({ principal, body }) =>
        principal === 'cluster' ? json(await perform(body as Call)) : problem(403, 'the builder needs a cluster key'),
      ),
    },
  };
}
