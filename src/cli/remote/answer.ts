import { errorOf } from '../../client/agent.ts';
import type { Replied } from '../../client/call.ts';
import { PartlyDone } from '../../client/exits.ts';

/** Ends as `call` does, for a caller that has looked at the reply first. */
export function answerIn<A>(reply: Replied<A>): A {
  if (reply.ok) return reply.value;
  throw new (reply.refusal.unconfirmed === true ? PartlyDone : Error)(errorOf(reply));
}
