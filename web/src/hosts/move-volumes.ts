import type { AppView } from '../../../src/apps/model/api.ts';
import {
  areUsersReady,
  continuingText,
  moveState,
  moveText,
  processesWith,
  runsText,
  type StartedMove,
} from '../../../src/apps/model/move-view.ts';
import { type Progress, Unconfirmed } from '../actions/action.ts';
import { get, sleep, watch } from '../actions/requests.ts';
import { sendAction } from '../actions/scheduler.ts';
import { deadlineMs, drainedWork, settle } from './host-work.ts';

const lookMs = 500;

/** Moves one group of volumes after the other, so that only one is down at a time. Returns a sentence for each failure. */
export async function moveVolumes(
  host: string,
  apps: readonly AppView[],
  progress: Progress,
): Promise<readonly string[]> {
  const failures: string[] = [];
  for (const { name: app, processes } of apps) {
    const tried = new Set<string>();
    for (const { name: process, volumes } of processes) {
      const volume = volumes.find((each) => each.host === host)?.name;
      if (volume === undefined || tried.has(volume)) continue;
      const now = (await watch(progress, () => drainedWork(host))).apps.find(({ name }) => name === app);
      if (now?.storage?.find(({ name }) => name === volume)?.host !== host) continue;
      const title = `${app}/${process}`;
      const action = { action: 'move', process, careful: true, lossless: true, waitMs: deadlineMs } as const;
      const answer = await sendAction(app, action).catch((error: Error) => {
        if (error instanceof Unconfirmed) throw error;
        failures.push(`${title} cannot leave with its data. ${error.message}`);
        return null;
      });
      if (answer?.moving === undefined || answer.host === undefined) continue;
      for (const each of answer.moving) tried.add(each);
      progress.step(`Moving ${title} with its data to ${answer.host}`);
      const move = { app, revision: answer.revision, volumes: answer.moving, host: answer.host };
      const failure = await follow(move, progress).catch((error: Error) => {
        throw new Unconfirmed(`${error.message} ${continuingText(title, host)}`);
      });
      if (failure !== null) failures.push(`${title}: ${failure}`);
    }
  }
  return failures;
}

/** Returns why it has failed, or null. Each advance renews the deadline, because a large volume takes any time. */
async function follow(move: StartedMove, progress: Progress): Promise<string | null> {
  const view = () => get<AppView>(`/v1/apps/${move.app}`);
  let last = '';
  const advance = async () => {
    const app = await view();
    const { moving, outcome } = moveState(app, move);
    if (moving) progress.detail([moving.awaited ? runsText(moving) : moveText(moving, app.stopped !== undefined)]);
    if (outcome !== null || JSON.stringify(moving) === last) return outcome;
    last = JSON.stringify(moving);
    return { kind: 'running' } as const;
  };
  for (;;) {
    // The scheduler may first wait for runs.
    const outcome = await watch(progress, advance, 2 * deadlineMs);
    if (outcome.kind === 'failed') return outcome.text;
    if (outcome.kind === 'moved') break;
    await sleep(lookMs);
  }
  const textOf = (app: AppView) => {
    const detail = processesWith(app, move.volumes)
      .flatMap(({ instances }) => instances)
      .find(({ host, detail }) => host === move.host && detail)?.detail;
    return `not ready on ${move.host} yet${detail ? `: it ${detail}` : ''}`;
  };
  const app = await settle(progress, view, (now) =>
    areUsersReady(now, move.volumes) ? [] : [{ text: textOf(now), isAwaited: true }],
  );
  return areUsersReady(app, move.volumes) ? null : textOf(app);
}
