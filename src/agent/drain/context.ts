// What the steps of a drain share.

import * as v from 'valibot';
import { errorText } from '../../base/error-text.ts';
import type { Parsed } from '../../base/schema.ts';
import { call } from '../../client/call.ts';
import { clockOf } from '../../client/clock.ts';
import type { ClusterApi } from '../../client/cluster.ts';
import type { BodyOf } from '../../http/endpoint.ts';
import { Cancelled, type OperationContext } from '../operations/kind.ts';
import type { DrainInput } from './model/api.ts';
import { interruptedText } from './model/work.ts';

/** A new leader finds out the rest by looking at the cluster. */
export const checkpointSchema = v.object({
  /** The last process whose move has begun, as APP/PROCESS. */
  moving: v.exactOptional(v.string()),
  areMovesOver: v.exactOptional(v.literal(true)),
  /** How long the moves have waited for runs. All runs share one deadline. */
  awaitedMs: v.exactOptional(v.number()),
  /** What --stop-rest stops. */
  stopped: v.exactOptional(v.array(v.string())),
});

export type Checkpoint = Parsed<typeof checkpointSchema>;

export interface Drain extends DrainInput, Pick<OperationContext, 'cluster' | 'print' | 'warn' | 'progress'> {
  /** That of a former leader. */
  readonly saved: Checkpoint;
  step(name: string, change?: Checkpoint): Promise<void>;
  /** Throws if somebody has cancelled the operation or undrained the host. Each pause and each change does that too. */
  requireWanted(): Promise<void>;
}

/** Changes the record of the host, and returns its name. */
export async function setDrained(
  cluster: ClusterApi,
  body: BodyOf<'POST /v1/drain'>,
  warn: Drain['warn'],
): Promise<string> {
  const { node, untold } = await call(cluster, 'POST /v1/drain', { body });
  if (untold.length > 0) warn(`Not told yet: ${untold.join(', ')}. They learn it when they return.`);
  return node;
}

export function drainOf(context: OperationContext<Checkpoint>, input: DrainInput): Drain {
  const { cluster, signal } = context;
  const { host } = input;
  const clock = clockOf(cluster);
  let checkpoint = context.saved ?? {};
  async function requireWanted(): Promise<void> {
    const drained = await call(cluster, 'GET /v1/drained').catch(() => null);
    if (drained !== null && !Object.hasOwn(drained, host)) throw new Cancelled(`${host} is no longer drained.`);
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
