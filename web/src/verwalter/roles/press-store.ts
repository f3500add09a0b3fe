import type { Input } from '../../../../src/http/endpoint.ts';
import { member } from '../../client/json.ts';
import { isJson, sendUnchecked } from '../../client/request.ts';
import { checkSession } from '../../session/session.ts';
import { addPress, isWaiting, type Outcome, outcomeOf, type Press } from './press.ts';
import { store } from './store.ts';

const presses = store<readonly Press[]>([]);
let last = 0;

/** The agent waits up to 60 s for an action, or 65 s if it forwards it to the leader. */
const requestTimeoutMs = 70_000;
/** Success messages disappear after this time. Errors stay until dismissed. */
const shownMs = 10_000;
/** The scheduler answers a restore with `retry` while the host reads the snapshot, for up to 30 s. */
const restorePatienceMs = 45_000;

export function usePresses(): readonly Press[] {
  return presses.use();
}

export function putAway(number: number): void {
  presses.set(presses.get().filter((press) => press.number !== number));
}

type Pressed =
  | 'POST /v1/wait_action'
  | 'POST /v1/silence'
  | 'POST /v1/guard'
  | 'POST /v1/force_render_all'
  | 'POST /v1/restart/*name';

export type Request = {
  readonly key: string;
  readonly title: string;
  /** The success message, to which the `note` of the response is added; default: the formatted response. */
  readonly done?: string;
} & { [N in Pressed]: { readonly endpoint: N } & Input<N> }[Pressed];

export async function press(request: Request): Promise<Outcome | null> {
  const { key, title } = request;
  if (isWaiting(presses.get(), key)) return null;
  last += 1;
  const mine = { number: last, key, title };
  const startMs = performance.now();
  presses.set(addPress(presses.get(), { ...mine, kind: 'waiting' }));
  const outcome = await send(request, startMs + restorePatienceMs);
  presses.set(addPress(presses.get(), { ...mine, ...outcome, tookMs: performance.now() - startMs }));
  if (outcome.kind === 'done') setTimeout(() => putAway(mine.number), shownMs);
  return outcome;
}

async function send(request: Request, endMs: number): Promise<Outcome> {
  const { endpoint, body, done } = request;
  try {
    const reply = await sendUnchecked(endpoint, { ...request, timeoutMs: requestTimeoutMs });
    if (reply.status === 401) void checkSession();
    const answer: unknown = isJson(reply) && reply.status !== 204 ? await reply.json() : undefined;
    const isEarly = member(answer, 'retry') === true && member(member(body, 'button'), 'action') === 'promote';
    if (!isEarly || performance.now() >= endMs) return outcomeOf(reply.status, answer, done);
    await new Promise((resolve) => setTimeout(resolve, 300));
    return await send(request, endMs);
  } catch (error) {
    if (error instanceof DOMException && error.name === 'TimeoutError')
      return { kind: 'timed-out', words: `no answer within ${requestTimeoutMs / 1000} s` };
    return {
      kind: 'unknown',
      words: 'the agent could not be reached, or went away: whether a round took it is not known',
    };
  }
}
