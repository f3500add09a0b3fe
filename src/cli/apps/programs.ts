// Starts the container in which `run` executes a program.

import { constants } from 'node:os';
import { ActionRefused, appView, sendAction } from '../../apps/deployment/cluster/requests.ts';
import { renewMs, untilRunning } from '../../apps/deployment/cluster/runs.ts';
import { elsewhereText } from '../../apps/model/standby-view.ts';
import type { Cluster } from '../../client/cluster.ts';
import { type Execution, exec } from '../cluster/containers/exec.ts';

/** Runs a program in a new container of the app. Returns its exit code. */
export async function runOnce(
  cluster: Cluster,
  app: string,
  release: number | undefined,
  program: Omit<Execution, 'container' | 'host'>,
): Promise<number> {
  const {
    container = '',
    host = '',
    revision,
  } = await sendAction(cluster, app, { action: 'run', ...(release === undefined ? {} : { release }) });
  let interrupted: number | null = null;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      interrupted = 128 + constants.signals[signal];
    });
  }
  const renew = (): Promise<unknown> =>
    sendAction(cluster, app, { action: 'keep-run', container }, renewMs).catch((error: Error) =>
      program.complain(
        error instanceof ActionRefused
          ? error.message
          : `the program ends within two minutes unless the leader answers: ${error.message}`,
      ),
    );
  const renewal = setInterval(renew, renewMs);
  try {
    await untilRunning(cluster, app, { container, host, revision }, () => interrupted !== null);
    const code = interrupted ?? (await exec(cluster, { ...program, container, host }));
    const cause =
      code === 128 + constants.signals.SIGKILL ? await stopCause(cluster, app, container).catch(() => null) : null;
    if (cause !== null)
      program.complain(`the program was killed, because ${cause}. A run with --detach gets a stop signal first.`);
    return code;
  } finally {
    clearInterval(renewal);
    await sendAction(cluster, app, { action: 'end-run', container }, 3_000).catch(() =>
      program.complain('the leader does not answer, so the container stays for up to two minutes'),
    );
  }
}

/** Why the scheduler has ended the container of a run. Null: it has not, or the reason is gone. */
async function stopCause(
  cluster: Pick<Cluster, 'get' | 'clock'>,
  app: string,
  container: string,
): Promise<string | null> {
  const view = await appView(cluster, app);
  const run = view?.runs.find((each) => each.container === container);
  if (view === null || run?.state === 'ready') return null;
  if (view.stopped) return elsewhereText(app, view.standby) ?? `${view.stopped.by} has stopped ${app}`;
  const moved = view.storage?.find(({ moving }) => moving?.late !== undefined);
  return moved
    ? `its volume "${moved.name}" moves to ${moved.moving?.to}`
    : 'the cluster has ended it, for example for a drain, a restore or "stellwerk jobs cancel"';
}
