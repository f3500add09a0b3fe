import { retry } from '../base/retry.ts';
import { type AgentClient, type ClientReply, errorOf } from './agent.ts';
import { type Clocked, clockOf, type WaitClock } from './clock.ts';
import { AgentUnreachable } from './exits.ts';

/** Long enough for an election or the restart of an agent. */
export const usualPatienceMs = 45_000;
const postTimeoutMs = 30_000;

/** Repeats a request while no agent or no leader answers. */
export function patiently<R extends ClientReply>(
  clock: WaitClock,
  send: () => Promise<R>,
  patienceMs = usualPatienceMs,
): Promise<R> {
  const attempt = async (): Promise<R> => {
    const reply = await send();
    if ([502, 503, 504].includes(reply.status)) throw new AgentUnreachable(errorOf(reply));
    return reply;
  };
  const when = (error: unknown): boolean => error instanceof AgentUnreachable;
  return retry(attempt, { when, withinMs: patienceMs, pause: { firstMs: 100, maxMs: 2_000 }, clock });
}

/** A client that sends each request `patiently`. It is only for requests that can be repeated. */
export function patient<C extends Partial<AgentClient> & Clocked>(client: C): Pick<C, keyof C & ('get' | 'post')>;
export function patient(client: AgentClient): AgentClient {
  const clock = clockOf(client);
  return {
    get: (...words) => patiently(clock, () => client.get(...words)),
    post: (path, body, options) =>
      patiently(clock, () => client.post(path, body, { timeoutMs: postTimeoutMs, ...options })),
  };
}
