import { type ClientReply, errorOf } from '../../src/client/agent.ts';

/** The value of a reply with the status 200. Throws the error of any other. */
export function accepted(reply: ClientReply): unknown {
  if (reply.status !== 200) throw new Error(errorOf(reply));
  return reply.value;
}
