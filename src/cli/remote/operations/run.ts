// Starts a long operation and follows it.
import { randomBytes } from 'node:crypto';
import {
  isOn,
  nextLine,
  noLeaderCode,
  type OperationSummary,
  type OperationView,
  operationsPath,
  type StartRefusal,
  type StartRequest,
  type Subject,
} from '../../../agent/operations/api.ts';
import { runningOperations } from '../../../agent/operations/client.ts';
import type { OperationKind } from '../../../agent/operations/kind.ts';
import { patiently } from '../../../apps/deployment/cluster/requests.ts';
import { errorText } from '../../../base/error-text.ts';
import { isObject } from '../../../base/json.ts';
import { counted } from '../../../base/quantities.ts';
import { accepted, type ClientReply, errorOf } from '../../../client/agent.ts';
import { clockOf } from '../../../client/clock.ts';
import type { ClusterApi } from '../../../client/cluster.ts';
import { AgentUnreachable, errorWith } from '../../../client/exits.ts';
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
    const reply = await toLeader(cluster, operationsPath, { id, kind: kind.name, input } satisfies StartRequest);
    const refusal = reply.status === 409 ? (reply.value as StartRefusal) : null;
    if (refusal?.code !== 'busy' || !options.replaces || refusal.running.kind !== kind.name) {
      if (isObject(reply.value) && reply.value.unconfirmed === true) await options.onUnconfirmed?.();
      if (reply.status >= 400 && reply.status < 500) await options.onRefused?.(errorOf(reply));
      const started = accepted(reply) as OperationSummary;
      if (started.id === id) return followOperation(session, id, options);
      // Ctrl-C must not cancel the work of somebody else.
      const { onInterrupt: _, ...watching } = options;
      warn(`Following "${started.title}", which ${started.by} has started.`);
      return followOperation(session, started.id, watching);
    }
    const { running } = refusal;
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
    const reply = await patiently(clock, () => cluster.get(`${pathOf(id)}?from=${from}`)).catch((error: Error) => {
      throw error instanceof AgentUnreachable ? lost(error.message) : error;
    });
    const view = accepted(reply) as OperationView;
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
  return accepted(await toLeader(cluster, `${pathOf(id)}/cancel`, {})) as OperationSummary;
}

export async function runningOperation(cluster: ClusterApi, subject: Subject): Promise<OperationSummary | null> {
  return (await runningOperations(cluster)).find((each) => isOn(each, subject)) ?? null;
}

function pathOf(id: string): string {
  return `${operationsPath}/${encodeURIComponent(id)}`;
}

/** Waits for an election, but not for a majority. */
function toLeader(cluster: ClusterApi, path: string, body: object): Promise<ClientReply> {
  let mayHaveArrived = false;
  return patiently(clockOf(cluster), async () => {
    const isFirst = !mayHaveArrived;
    mayHaveArrived = true;
    const reply = await cluster.post(path, { ...body, by: cluster.user }, { timeoutMs: changeMs });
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
