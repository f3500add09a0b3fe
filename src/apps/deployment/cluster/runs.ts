// Finds the container in which a program is to run, or waits for it.

import { call } from '../../../client/call.ts';
import { clockOf } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { patient } from '../../../client/patient.ts';
import { poll } from '../../../client/poll.ts';
import type { AppView, InstanceView } from '../../model/api.ts';
import { elsewhereText } from '../../model/standby-view.ts';
import { appView } from './requests.ts';

/** `part` is PROCESS or PROCESS.N; without it, `web` or the first process. Ready instances come first. */
export function instanceOf(app: AppView, part: string | undefined, host: string | undefined): InstanceView {
  const lasting = app.processes.filter(({ once }) => once === undefined);
  const wanted = part ?? (lasting.find(({ name }) => name === 'web') ?? lasting[0])?.name ?? 'web';
  const all = [...app.processes.flatMap(({ instances }) => instances), ...app.runs].filter(
    ({ state }) => state !== 'lost' && state !== 'finished',
  );
  const matching = all.filter((each) => `${each.name}.`.startsWith(`${wanted}.`) && each.host === (host ?? each.host));
  const found = matching.find(({ state, isAgentDown }) => state === 'ready' && !isAgentDown) ?? matching[0];
  if (found !== undefined) return found;
  if (app.stopped && all.length === 0)
    throw new Error(
      elsewhereText(app.name, app.standby) ??
        `${app.name} is stopped; use stellwerk run, or start it: stellwerk apps start ${app.name}`,
    );
  const others = all.map((each) => `${each.name} on ${each.host}`).join(', ');
  const way = lasting.some(({ lacksVolume }) => lacksVolume) ? `see stellwerk status ${app.name}` : 'use stellwerk run';
  throw new Error(
    `${app.name}/${wanted} does not run on ${host ?? 'any host'}; ${others === '' ? way : `there are: ${others}`}`,
  );
}

const startMs = 90_000;
/** The scheduler ends the container after two minutes without a renewal. */
export const renewMs = 30_000;

/** Waits for the container of a run that the leader has ordered at `revision`. Throws if it does not start. */
export async function untilRunning(
  cluster: Pick<Cluster, 'get' | 'clock'>,
  app: string,
  { container, host, revision }: Pick<InstanceView, 'container' | 'host'> & { readonly revision: number },
  isInterrupted: () => boolean,
): Promise<void> {
  /** Null if the container runs. */
  const obstacle = async (): Promise<string | null> => {
    const found = await call(patient(cluster), 'GET /v1/restart/*name', {
      params: { name: container },
      query: { host },
    });
    if (found.container?.phase === 'running') return null;
    const view = await appView(cluster, app);
    const run = view?.runs.find((each) => each.container === container);
    const isOver = (view?.revision ?? revision) >= revision && run?.state !== 'starting' && run?.state !== 'ready';
    if (isOver)
      throw new Error(`the container on ${host} has not started: ${run?.detail ?? `see stellwerk logs ${app}/run`}`);
    return run?.detail ?? 'the host has not applied the schedule';
  };
  const reason = await poll(clockOf(cluster), startMs, obstacle, (found) => found === null || isInterrupted());
  if (reason !== null && !isInterrupted())
    throw new Error(`the container on ${host} has not started within ${startMs / 1000} s: ${reason}`);
}
