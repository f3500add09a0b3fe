import { accepted } from '../../../client/agent.ts';
import type { Replied } from '../../../client/call.ts';

/** Throws the error of a refusal, as `call` does. It is for a caller that has handled some statuses itself. */
export function answerOf<A>(reply: Replied<A>): A {
  if (!reply.ok) accepted(reply);
  return reply.value as A;
}
