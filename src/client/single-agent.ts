import { type AgentClient, agentClient, type ClientReply } from './agent.ts';
import { AgentUnreachable } from './exits.ts';
import { localSecret } from './tokens.ts';
import { unreachableText } from './unreachable.ts';

/**
 * A client of the agent at this URL, without ssh or a second host. If `secret` is null, it sends a token only to an
 * agent of this host, and only if that agent requires one.
 */
export function singleAgent(url: string, secret: string | null = null): AgentClient {
  const client = agentClient(url, secret, secret === null ? localSecret(url) : null);
  const explained = (reply: Promise<ClientReply>): Promise<ClientReply> =>
    reply.catch((error: unknown) => {
      if (!(error instanceof AgentUnreachable)) throw error;
      throw new AgentUnreachable(unreachableText([{ target: url, message: error.message }]));
    });
  return {
    get: (...words) => explained(client.get(...words)),
    post: (...words) => explained(client.post(...words)),
  };
}
