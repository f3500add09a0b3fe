// What the steps of a drain share.
import { fetchedOrNull } from '../../apps/deployment/cluster/requests.ts';
import { errorText } from '../../base/error-text.ts';
import { isObject } from '../../base/json.ts';
import { accepted } from '../../client/agent.ts';
import { clockOf } from '../../client/clock.ts';
import type { ClusterApi } from '../../client/cluster.ts';
import { Cancelled, type OperationContext } from '../operations/kind.ts';
import type { DrainInput } from './model/api.ts';
import { interruptedText } from './model/work.ts';

/** A new leader finds out the rest by looking at the cluster. */
export interface Checkpoint {
  /** The last process whose move has begun, as APP/PROCESS. */
  readonly moving?: string;
  readonly areMovesOver?: true;
  /** How long the moves have waited for runs. All runs share one deadline. */
  readonly awaitedMs?: number;
  /** What --stop-rest stops. */
  readonly stopped?: readonly string[];
}

export interface Drain extends DrainInput, Pick<OperationContext, 'cluster' | 'print' | 'warn' | 'progress'> {
  /** That of a former leader. */
  readonly saved: Checkpoint;
  step(name: string, change?: Checkpoint): Promise<void>;
  /** Throws if somebody has cancelled the operation or undrained the host. Each pause and each change does that too. */
  requireWanted(): Promise<void>;
}

/** Changes the record of the host, and returns its name. */
export async function setDrained(cluster: ClusterApi, body: object, warn: Drain['warn']): Promise<string> {
  const { node, untold } = accepted(await cluster.post('/v1/drain', body)) as {
    readonly node: string;
    readonly untold: readonly string[];
  };
  if (untold.length > 0) warn(`Not told yet: ${untold.join(', ')}. They learn it when they return.`);
  return node;
}

export function drainOf(context: OperationContext<Checkpoint>, input: DrainInput): Drain {
  const { cluster, signal } = context;
  const { host } = input;
  const clock = clockOf(cluster);
  let checkpoint = context.saved ?? {};
  async function requireWanted(): Promise<void> {
    const drained = await fetchedOrNull(cluster, '/v1/drained');
    if (isObject(drained) && !Object.hasOwn(drained, host)) throw new Cancelled(`${host} is no longer drained.`);
    if (signal.aborted)
      throw new Cancelled(
        `${errorText(signal.reason)}. ${interruptedText(host)}\nAnother drain may have taken its place, so first see:  stellwerk operations`,
      );
  }
  return {
    ...{ ...context, ...input, saved: checkpoint, requireWanted },
    cluster: {
      ...cluster,
      clock: { ...clock, sleep: (ms) => clock.sleep(ms).then(requireWanted) },
      post: (...words) => requireWanted().then(() => cluster.post(...words)),
    },
    step(name, change) {
      checkpoint = { ...checkpoint, ...change };
      return context.step(name, checkpoint);
    },
  };
}
