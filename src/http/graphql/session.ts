import { type ExecutionResult, GraphQLError } from 'graphql';
import type { StreamClient, StreamSocket } from '../route.ts';
import type { Asked } from './messages.ts';
import { type Prepared, prepare } from './operation.ts';
import { hear, type Said, type Words } from './protocol.ts';
import type { GraphqlService } from './service.ts';

export interface Timers {
  nowMs(): number;
  /** Returns a function that cancels it. */
  after(ms: number, act: () => void): () => void;
}

export const realTimers: Timers = {
  nowMs: () => performance.now(),
  after(ms, act) {
    const timer = setTimeout(act, ms);
    return () => clearTimeout(timer);
  },
};

/** Events within this time after the first one are sent in the same message. */
export const mergeMs = 10;
/** The shortest time between two messages of a subscription. */
export const pauseMs = 110;
/** Well below the usual idle timeout of proxies (60 s). */
const keepAliveMs = 20_000;
/** Time for the client's `init` message. graphql-ws closes with code 4408 after it (PROTOCOL.md). */
const greetingMs = 10_000;
/** A page uses one. */
const maxOperations = 32;

type Operation = Extract<Prepared, { readonly kind: 'operation' }>;

interface Subscription {
  readonly operation: Operation;
  state: 'idle' | 'waiting' | 'running';
  /** An event has occurred that the client does not know of yet. */
  stale: boolean;
  lastPushMs: number;
  callOff: () => void;
}

/**
 * The session of one client. If it reads slowly, older results are dropped, and it gets the newest one when it reads
 * again.
 */
export function session(service: GraphqlService, words: Words, socket: StreamSocket, timers: Timers): StreamClient {
  const subscriptions = new Map<string, Subscription>();
  let greeted = false;
  let gone = false;

  const callOffGreeting = words.greetingNeeded
    ? timers.after(greetingMs, () => socket.close(4408, 'Connection initialisation timeout'))
    : () => {};
  let callOffKeepAlive = () => {};
  const keepAlive = (): void => {
    const word = words.keepAlive();
    if (word === null) return;
    callOffKeepAlive = timers.after(keepAliveMs, () => {
      if (socket.backlog() === 0) socket.post(word);
      keepAlive();
    });
  };

  /** Runs the operation if the client has not reached its limits. */
  const run = async (operation: Operation): Promise<ExecutionResult> => {
    const turn = service.begin(socket.remoteAddress);
    if ('reply' in turn) {
      const error = new GraphQLError(`too much data requested: try again in ${turn.waitSeconds} s`);
      return { data: null, errors: [error] };
    }
    try {
      return await operation.run({ ...turn.context, grant: socket.grant });
    } catch (error) {
      service.report('graphql', error);
      return { data: null, errors: [new GraphQLError('internal error')] };
    } finally {
      turn.end();
    }
  };

  const push = async (id: string, subscription: Subscription): Promise<void> => {
    if (socket.backlog() > 0) {
      // drained() will send the result.
      subscription.state = 'idle';
      return;
    }
    subscription.state = 'running';
    subscription.stale = false;
    const result = await run(subscription.operation);
    subscription.state = 'idle';
    if (gone || subscriptions.get(id) !== subscription) return;
    if (socket.backlog() > 0) subscription.stale = true;
    else {
      subscription.lastPushMs = timers.nowMs();
      socket.post(words.data(id, result));
    }
    if (subscription.stale) soon(id, subscription);
  };

  const soon = (id: string, subscription: Subscription): void => {
    subscription.stale = true;
    if (subscription.state !== 'idle' || socket.backlog() > 0) return;
    subscription.state = 'waiting';
    const pause = subscription.lastPushMs + pauseMs - timers.nowMs();
    subscription.callOff = timers.after(Math.max(mergeMs, pause), () => void push(id, subscription));
  };

  const leaveEvents = service.onEvent((touches) => {
    for (const [id, each] of subscriptions) if (touches(each.operation.roots)) soon(id, each);
  });

  const start = async (id: string, asked: Asked): Promise<void> => {
    if (words.greetingNeeded && !greeted) return socket.close(4401, 'Unauthorized');
    if (subscriptions.has(id)) {
      if (words.greetingNeeded) return socket.close(4409, `Subscriber for ${id} already exists`);
      end(id);
    }
    if (subscriptions.size >= maxOperations) {
      return socket.post(words.failed(id, [new GraphQLError(`more than ${maxOperations} operations at once`)]));
    }
    const prepared = prepare(service, asked);
    if (prepared.kind === 'bad') return socket.post(words.failed(id, prepared.errors));
    const subscription: Subscription = {
      operation: prepared,
      state: 'idle',
      stale: false,
      lastPushMs: Number.NEGATIVE_INFINITY,
      callOff: () => {},
    };
    // Queries are listed too while they run, so that they can be stopped and count towards the limit.
    subscriptions.set(id, subscription);
    if (prepared.type === 'subscription') return push(id, subscription).then(() => waitIfSlow(id, subscription));
    subscription.state = 'running';
    const result = await run(prepared);
    if (gone || subscriptions.get(id) !== subscription) return;
    subscriptions.delete(id);
    socket.post(words.data(id, result));
    socket.post(words.complete(id));
  };

  /** The first answer must still be sent, even if the client could not accept it yet. */
  const waitIfSlow = (id: string, subscription: Subscription): void => {
    if (subscriptions.get(id) === subscription && subscription.lastPushMs < 0) soon(id, subscription);
  };

  const end = (id: string): boolean => {
    subscriptions.get(id)?.callOff();
    return subscriptions.delete(id);
  };

  const answer = (said: Said) => {
    switch (said.kind) {
      case 'init':
        if (greeted && words.greetingNeeded) return socket.close(4429, 'Too many initialisation requests');
        callOffGreeting();
        for (const word of words.ack()) socket.post(word);
        if (!greeted) keepAlive();
        greeted = true;
        return;
      case 'start':
        void start(said.id, said.asked);
        return;
      case 'unreadable':
        return socket.post(words.failed(said.id, [new GraphQLError(said.reason)]));
      case 'stop':
        // Only the older protocol confirms that an operation was stopped.
        if (end(said.id) && !words.greetingNeeded) socket.post(words.complete(said.id));
        return;
      case 'ping':
        return socket.post(words.pong(said.payload));
      case 'pong':
        return;
      case 'terminate':
        return socket.close(1000, 'as you wish');
      case 'bad': {
        const reply = words.misunderstood(said.reason);
        if ('text' in reply) return socket.post(reply.text);
        return socket.close(reply.code, said.reason.slice(0, 100));
      }
      default:
        return said satisfies never;
    }
  };

  return {
    receive: (text) => answer(hear(text, words)),
    drained() {
      for (const [id, each] of subscriptions) if (each.stale) soon(id, each);
    },
    leave() {
      gone = true;
      leaveEvents();
      callOffGreeting();
      callOffKeepAlive();
      for (const id of [...subscriptions.keys()]) end(id);
    },
  };
}
