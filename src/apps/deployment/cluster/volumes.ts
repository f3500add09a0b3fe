// What a client asks an agent about volumes.

import { randomUUID } from 'node:crypto';
import type { JsonObject } from '../../../base/json.ts';
import type { ClientReply } from '../../../client/agent.ts';
import { accepted } from '../../../client/agent.ts';
import { clockOf } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { poll } from '../../../client/poll.ts';
import { appsStateOf } from '../../model/state.ts';
import type { OperationAnswer, OperationName, OperationRequest } from '../../storage/model/operations.ts';
import { operationMs } from '../../storage/model/operations.ts';
import type { VolumesView, VolumeView } from '../../storage/model/view.ts';
import { volumesPath } from '../../storage/model/view.ts';
import { patiently } from './requests.ts';

export interface KeptVolumes {
  readonly volumes: readonly string[];
  /** The `name` in Compose, by the name of the volume. */
  readonly names: Readonly<Record<string, string>>;
}

/** Reads the schedule, because a removed app has no view, and the reports of the hosts may still have a former name. */
export async function keptVolumes(cluster: Pick<Cluster, 'get' | 'clock'>, app: string): Promise<KeptVolumes> {
  const { status, value } = await patiently(clockOf(cluster), () => cluster.get('/v1/schedule'));
  const schedule = status === 200 ? (value as { readonly data?: JsonObject } | null) : null;
  const state = appsStateOf(schedule?.data)?.apps[app];
  if (state === undefined || state.wipe) return { volumes: [], names: {} };
  return { volumes: Object.keys(state.volumes), names: state.source_volumes ?? {} };
}

/** `app` is null for all apps. */
export async function volumesOn(cluster: Pick<Cluster, 'get' | 'clock'>, app: string | null): Promise<VolumesView> {
  // Equal requests would share an answer.
  const query = new URLSearchParams({ ...(app !== null && { app }), fresh: randomUUID() });
  const reply = await patiently(clockOf(cluster), () => cluster.get(`${volumesPath}?${query}`));
  return accepted(reply) as VolumesView;
}

/** Asks the keeper of a host, and repeats that for `patienceMs` while the volume is in use. */
export async function operate(
  cluster: Pick<Cluster, 'post' | 'clock'>,
  [app, volume, operation]: readonly [app: string, volume: string, operation: OperationName],
  request: OperationRequest,
  patienceMs = 0,
): Promise<OperationAnswer> {
  const path = [volumesPath, ...[app, volume].map(encodeURIComponent), operation].join('/');
  const answerOf = ({ value }: ClientReply): OperationAnswer => value ?? {};
  const reply = await poll(
    clockOf(cluster),
    patienceMs,
    () => patiently(clockOf(cluster), () => cluster.post(path, request, { timeoutMs: operationMs + 10_000 })),
    (each) => answerOf(each).retry !== true,
  );
  if (reply.status === 409) throw new Error(answerOf(reply).error);
  return accepted(reply) as OperationAnswer;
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
