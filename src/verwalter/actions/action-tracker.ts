import { hashJson } from '../../base/canonical-json.ts';
import type { Json } from '../../base/json.ts';
import type { Effect, Event } from '../decide/state.ts';
import { type Attempt, idempotency } from './idempotency.ts';

/** The sender of an action, for logs. The scheduler does not see it. */
export interface Sender {
  /** The token's name, or "token" for an unnamed one. */
  readonly principal: string;
  readonly address: string;
}

export interface ActionRequest {
  readonly value: Json;
  /** The action before its completion, which can differ between the attempts of one request. */
  readonly sent?: Json;
  /** If true, reply after a round has processed the action. Otherwise reply as soon as it is queued. */
  readonly wait: boolean;
  /** An action that no round has taken by then is removed. */
  readonly deadlineMs: number;
  readonly sender: Sender;
  /** Requests with the same sender and key count as one action. */
  readonly idempotencyKey: string | null;
}

/** `id` identifies the action that the reply refers to. */
export type TrackedReply = {
  readonly status: 200 | 204 | 422 | 429 | 503 | 504;
  readonly value: unknown;
  readonly id?: number;
};

/** An action that the scheduler has answered, or that made it fail. */
export interface Settled {
  readonly id: number;
  readonly value: Json;
  readonly sender: Sender;
  readonly status: number;
  readonly answer: unknown;
}

/** The clients that wait for the results of their actions. The state machine holds the queue itself. */
export interface ActionTracker {
  act(request: ActionRequest): Promise<TrackedReply>;
  perform(effect: Extract<Effect, { kind: 'action-queued' | 'action-refused' | 'action-answered' }>): void;
  /** True if the action was queued here and was neither rejected nor lost in a leader change. */
  wasAccepted(id: number): boolean;
  /** Replies to all waiting clients. */
  close(): void;
}

export interface ActionTrackerOptions {
  readonly dispatch: (event: Event) => void;
  /** True if a running round includes the action. */
  readonly isUnderWay: (id: number) => boolean;
  readonly onSettled: (settled: Settled) => void;
  readonly nowMs: () => number;
}

/** Default and maximum time that a client waits. The maximum allows for temporary scheduler failures. */
export const defaultDeadlineMs = 60_000;
export const longestDeadlineMs = 600_000;
/** Clients ask for a result soon, so only recent actions are kept. */
const keptActions = 10_000;

interface Ticket {
  readonly request: ActionRequest;
  readonly registered: (reply: TrackedReply) => void;
  readonly final: (reply: TrackedReply) => void;
}

export function actionTracker({ dispatch, isUnderWay, onSettled, nowMs }: ActionTrackerOptions): ActionTracker {
  const tickets = new Map<number, Ticket>();
  const waiting = new Map<number, Ticket & { readonly timer: NodeJS.Timeout }>();
  const accepted = new Set<number>();
  const keys = idempotency<TrackedReply>({
    nowMs,
    // A 504 has an id only if a round may still process the action.
    isVain: ({ status, id }) => status === 429 || status === 503 || (status === 504 && id === undefined),
    bytesOf: ({ value }) => JSON.stringify(value)?.length ?? 0,
  });
  let nextTicket = 1;

  const remember = (id: number): void => {
    accepted.add(id);
    const [oldest] = accepted;
    if (accepted.size > keptActions && oldest !== undefined) accepted.delete(oldest);
  };

  const expire = (id: number, { request, final }: Ticket): void => {
    dispatch({ kind: 'action-expired', id });
    const seconds = request.deadlineMs / 1000;
    if (isUnderWay(id)) {
      // The running round will publish the result under the action's id.
      const error = `no round has finished the action within ${seconds} s; a running round may still process it`;
      final({ status: 504, value: { error, id }, id });
      return;
    }
    waiting.delete(id);
    accepted.delete(id);
    final({ status: 504, value: { error: `no round has taken the action within ${seconds} s; it was removed` } });
  };

  const begin = (request: ActionRequest): Attempt<TrackedReply> => {
    const ticket = nextTicket++;
    const registered = deferred<TrackedReply>();
    const final = deferred<TrackedReply>();
    tickets.set(ticket, { request, registered: registered.resolve, final: final.resolve });
    dispatch({ kind: 'action', ticket, value: request.value });
    return { registered: registered.promise, final: final.promise };
  };

  return {
    async act(request) {
      const { idempotencyKey: key, sender, wait } = request;
      const attempt =
        key === null
          ? begin(request)
          : keys.once(keyOf(sender, key), hashJson(request.sent ?? request.value), () => begin(request));
      if (attempt === 'other') {
        return { status: 422, value: { error: 'this Idempotency-Key was sent with another action before' } };
      }
      return wait ? attempt.final : attempt.registered;
    },
    perform(effect) {
      switch (effect.kind) {
        case 'action-queued': {
          const { id } = effect;
          const ticket = tickets.get(effect.ticket);
          tickets.delete(effect.ticket);
          remember(id);
          if (ticket === undefined) return;
          const timer = setTimeout(() => expire(id, ticket), ticket.request.deadlineMs);
          waiting.set(id, { ...ticket, timer });
          ticket.registered({ status: 200, value: { registered: id }, id });
          return;
        }
        case 'action-refused': {
          const reply = { status: effect.status, value: { error: effect.error } };
          const ticket = tickets.get(effect.ticket);
          tickets.delete(effect.ticket);
          ticket?.registered(reply);
          ticket?.final(reply);
          return;
        }
        case 'action-answered': {
          const { id, status, value } = effect;
          if (status >= 400) accepted.delete(id);
          const waiter = waiting.get(id);
          waiting.delete(id);
          if (waiter === undefined) return;
          clearTimeout(waiter.timer);
          const { request } = waiter;
          // 503 and 504 mean that nothing was done, so the reply has no action id.
          const reply: TrackedReply = status === 503 || status === 504 ? { status, value } : { status, value, id };
          waiter.final(reply);
          if (request.idempotencyKey !== null) keys.amend(keyOf(request.sender, request.idempotencyKey), reply);
          if (status !== 503 && status !== 504)
            onSettled({ id, value: request.value, sender: request.sender, status, answer: value });
          return;
        }
        default:
          effect satisfies never;
      }
    },
    wasAccepted: (id) => accepted.has(id),
    close() {
      for (const { timer, final } of waiting.values()) {
        clearTimeout(timer);
        final({ status: 503, value: { error: 'this host stops' } });
      }
      waiting.clear();
    },
  };
}

function keyOf({ principal }: Sender, key: string): string {
  return `${principal}\n${key}`;
}

function deferred<T>(): { readonly promise: Promise<T>; readonly resolve: (value: T) => void } {
  let resolve!: (value: T) => void;
  const promise = new Promise<T>((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}
