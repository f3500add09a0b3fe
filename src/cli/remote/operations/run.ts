// Starts a long operation and follows it.

import { randomBytes } from 'node:crypto';
import { nextLine, noLeaderCode, type OperationSummary, type OperationView } from '../../../agent/operations/api.ts';
import type { OperationKind } from '../../../agent/operations/kind.ts';
import { errorText } from '../../../base/error-text.ts';
import { isObject } from '../../../base/json.ts';
import { counted } from '../../../base/quantities.ts';
import { tryParse } from '../../../base/schema.ts';
import { errorOf } from '../../../client/agent.ts';
import type { Replied } from '../../../client/call.ts';
import { answerOf, ask, call } from '../../../client/call.ts';
import { clockOf } from '../../../client/clock.ts';
import type { ClusterApi } from '../../../client/cluster.ts';
import { AgentUnreachable, errorWith } from '../../../client/exits.ts';
import { patient, patiently } from '../../../client/patient.ts';
import { sayOnInterrupt } from '../interrupt.ts';
import type { Session } from '../session.ts';
import { type Display, displayOf } from './display.ts';

type Follower = Pick<Session, 'cluster' | 'print'>;

export interface FollowOptions extends Partial<Pick<Display, 'warn' | 'progress'>> {
  /** The first Ctrl-C cancels the operation, and the command waits for its end. By default, only the command ends. */
  readonly onInterrupt?: 'cancel';
}

export interface StartOptions extends FollowOptions {
  /** Cancels a running operation of the same kind that has another input, instead of being refused. */
  readonly replaces?: true;
  /** Called before the command ends because the leader has refused the start. */
  readonly onRefused?: (reason: string) => Promise<unknown>;
  /** Called before the command ends because no majority has confirmed the start. */
  readonly onUnconfirmed?: () => Promise<unknown>;
}

const askEveryMs = 200;
const changeMs = 20_000;
/** Long enough for an election. */
const leaderlessMs = 60_000;

/** Returns the exit code of the operation, or throws its error. */
export async function runOperation<Input, Checkpoint>(
  session: Follower,
  kind: OperationKind<Input, Checkpoint>,
  input: Input,
  options: StartOptions = {},
): Promise<number> {
  const { cluster } = session;
  const { warn } = displayOf(session, options);
  const id = randomBytes(6).toString('hex');
  sayOnInterrupt('The cluster may have started the operation. See:  stellwerk operations');
  for (;;) {
    const body = { id, kind: kind.name, input, by: cluster.user };
    const reply = await toLeader(cluster, () => ask(cluster, 'POST /v1/operations', { body, timeoutMs: changeMs }));
    const isBusy = !reply.ok && reply.status === 409 && reply.refusal.code === 'busy';
    const running = isBusy && options.replaces ? await summaryIn(reply.refusal.running) : undefined;
    if (running?.kind !== kind.name) {
      if (!reply.ok && reply.refusal.unconfirmed === true) await options.onUnconfirmed?.();
      if (reply.status >= 400 && reply.status < 500) await options.onRefused?.(errorOf(reply));
      const started = answerOf(reply);
      if (started.id === id) return followOperation(session, id, options);
      // Ctrl-C must not cancel the work of somebody else.
      const { onInterrupt: _, ...watching } = options;
      warn(`Following "${started.title}", which ${started.by} has started.`);
      return followOperation(session, started.id, watching);
    }

    warn(`Replacing "${running.title}", which ${running.by} has started.`);
    await cancelOperation(cluster, running.id);
    await untilEnded(cluster, running.id);
  }
}

/** Prints its output from the first line. Returns its exit code, or throws its error. */
export async function followOperation(session: Follower, id: string, options: FollowOptions = {}): Promise<number> {
  const { cluster } = session;
  const display = displayOf(session, options);
  const text = `The cluster continues the operation. See:  stellwerk operations follow ${id}\nTo end it:  stellwerk operations cancel ${id}`;
  const cancel = (): void => {
    sayOnInterrupt(text);
    cancelOperation(cluster, id).catch((error) => display.warn(`It is not cancelled: ${errorText(error)}`));
  };
  const follow = () => untilEnded(cluster, id, display);
  sayOnInterrupt(text);
  const { exit, error } = await (options.onInterrupt ? cancellable(cancel, follow) : follow()).finally(() => {
    display.progress(null);
    sayOnInterrupt(null);
  });
  if (error !== null) throw errorWith(exit, error);
  return exit;
}

export async function untilEnded(
  cluster: ClusterApi,
  id: string,
  display?: Display,
): Promise<OperationView & { readonly exit: number }> {
  const clock = clockOf(cluster);
  const lost = (reason: string): Error =>
    new AgentUnreachable(
      `${reason}\nThe operation continues when the cluster has a leader. See:  stellwerk operations follow ${id}`,
    );
  for (let [from, ledMs] = [0, clock.nowMs()]; ; await clock.sleep(askEveryMs)) {
    const view = await call(patient(cluster), 'GET /v1/operations/:id', { params: { id }, query: { from } }).catch(
      (error: Error) => {
        throw error instanceof AgentUnreachable ? lost(error.message) : error;
      },
    );

    if (view.from > from) display?.warn(`The cluster has not kept ${counted(view.from - from, 'line')} of the output.`);
    for (const { facts, text } of view.lines) {
      if (facts === undefined) display?.warn(text);
      else display?.print(facts, ...(text === '' ? [] : text.split('\n')));
    }
    if (view.exit !== null) return { ...view, exit: view.exit };
    from = nextLine(from, view);
    display?.progress(view.progress);
    if (view.runsOn !== null) ledMs = clock.nowMs();
    if (clock.nowMs() - ledMs > leaderlessMs) throw lost(`no leader runs "${view.title}"`);
  }
}

export async function cancelOperation(cluster: ClusterApi, id: string): Promise<OperationSummary> {
  const request = { params: { id }, body: { by: cluster.user }, timeoutMs: changeMs };
  return answerOf(await toLeader(cluster, () => ask(cluster, 'POST /v1/operations/:id/cancel', request)));
}

/** Few commands meet a running operation, so the others do not load the schema. */
async function summaryIn(value: unknown): Promise<OperationSummary | undefined> {
  const { summarySchema } = await import('../../../agent/operations/messages.ts');
  return tryParse(summarySchema, value);
}

/** Waits for an election, but not for a majority. */
function toLeader<A>(cluster: ClusterApi, send: () => Promise<Replied<A>>): Promise<Replied<A>> {
  let mayHaveArrived = false;
  return patiently(clockOf(cluster), async () => {
    const isFirst = !mayHaveArrived;
    mayHaveArrived = true;
    const reply = await send();
    if (reply.status !== 503 || !isObject(reply.value) || reply.value.code === noLeaderCode) return reply;
    const doubt = isFirst ? '' : '\nAn earlier attempt may have reached the leader. See:  stellwerk operations';
    throw new Error(errorOf(reply) + doubt);
  });
}

/** A second signal ends the process. */
async function cancellable<T>(cancel: () => void, run: () => Promise<T>): Promise<T> {
  const quiet = (): void => void process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  let signals = 0;
  const interrupt = (signal: NodeJS.Signals): void => {
    if (++signals === 1) cancel();
    else quiet();
    if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
  };
  sayOnInterrupt(null);
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  return run().finally(quiet);
}
