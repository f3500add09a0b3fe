// What a client asks an agent about volumes.

import { randomUUID } from 'node:crypto';
import { answerOf, ask, call } from '../../../client/call.ts';
import { clockOf } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { patient } from '../../../client/patient.ts';
import { poll } from '../../../client/poll.ts';
import { appsStateOf } from '../../model/state.ts';
import type { OperationAnswer, OperationName, OperationRequest } from '../../storage/model/operations.ts';
import { operationMs } from '../../storage/model/operations.ts';
import type { VolumesView, VolumeView } from '../../storage/model/view.ts';

export interface KeptVolumes {
  readonly volumes: readonly string[];
  /** The `name` in Compose, by the name of the volume. */
  readonly names: Readonly<Record<string, string>>;
}

/** Reads the schedule, because a removed app has no view, and the reports of the hosts may still have a former name. */
export async function keptVolumes(cluster: Pick<Cluster, 'get' | 'clock'>, app: string): Promise<KeptVolumes> {
  const reply = await ask(patient(cluster), 'GET /v1/schedule');
  const schedule = reply.ok ? reply.value : null;
  const state = appsStateOf(schedule?.data)?.apps[app];
  if (state === undefined || state.wipe) return { volumes: [], names: {} };
  return { volumes: Object.keys(state.volumes), names: state.source_volumes ?? {} };
}

/** `app` is null for all apps. */
export async function volumesOn(cluster: Pick<Cluster, 'get' | 'clock'>, app: string | null): Promise<VolumesView> {
  // Equal requests would share an answer.
  return call(patient(cluster), 'GET /v1/volumes', { query: { app: app ?? undefined, fresh: randomUUID() } });
}

/** Asks the keeper of a host, and repeats that for `patienceMs` while the volume is in use. */
export async function operate(
  cluster: Pick<Cluster, 'post' | 'clock'>,
  [app, volume, operation]: readonly [app: string, volume: string, operation: OperationName],
  request: OperationRequest,
  patienceMs = 0,
): Promise<OperationAnswer> {
  const options = { params: { app, volume, operation }, body: request, timeoutMs: operationMs + 10_000 };
  const reply = await poll(
    clockOf(cluster),
    patienceMs,
    () => ask(patient(cluster), 'POST /v1/volumes/:app/:volume/:operation', options),
    (each) => (each.ok ? each.value : each.refusal).retry !== true,
  );
  if (!reply.ok && reply.status === 409) throw new Error(reply.refusal.error);
  return answerOf(reply);
}

/** For the agent of the host to restart. */
const absenceMs = 60_000;

/** For the operations that take longer than a request. */
export async function operateUntilDone(
  cluster: Parameters<typeof operate>[0],
  operation: Parameters<typeof operate>[1],
  request: OperationRequest & { readonly label: string },
  signal?: AbortSignal,
): Promise<OperationAnswer> {
  for (;;) {
    signal?.throwIfAborted();
    const answer = await operate(cluster, operation, request, absenceMs);
    if (!answer.isRunning) return answer;
  }
}

export function titleOf({ app, name }: Pick<VolumeView, 'app' | 'name'>): string {
  return `${app}/${name}`;
}
