import { stderr } from 'node:process';
import { ActionRefused, appView, sendAction } from '../../../apps/deployment/cluster/requests.ts';
import type { AppView } from '../../../apps/model/api.ts';
import { areUsersReady, continuingText, runsText } from '../../../apps/model/move-view.ts';
import { clockOf } from '../../../client/clock.ts';
import { poll } from '../../../client/poll.ts';
import { followMove } from '../../apps/follow-move.ts';
import { inSteps } from '../../remote/interrupt.ts';
import type { Session } from '../../remote/session.ts';
import { interruptedText } from './drain-work.ts';

export interface Moves {
  readonly hasMoved: boolean;
  /** How long the moves have waited for runs. All runs share one deadline. */
  readonly awaitedMs: number;
}

/**
 * Moves the volumes of the processes on a host, one group after the other, so that only one of them is stopped at a
 * time. Those that cannot leave stay as they are.
 */
export async function moveVolumes(
  { cluster, print }: Session,
  host: string,
  apps: readonly AppView[],
  deadlineMs: number,
): Promise<Moves> {
  let [hasMoved, awaitedMs] = [false, 0];
  for (const { name: app, processes, storage } of apps) {
    const tried = new Set<string>();
    // A leader of version 0.2.0 cannot move data.
    for (const { name: process, volumes } of storage === undefined ? [] : processes) {
      const volume = volumes.find((each) => each.host === host)?.name;
      if (volume === undefined || tried.has(volume)) continue;
      const view = await appView(cluster, app);
      if (view?.storage?.find(({ name }) => name === volume)?.host !== host) continue;
      const say = (text: string, facts: object): void =>
        print({ host, app, process, ...facts }, `${app}/${process}: ${text}`);
      const waitMs = Math.round(Math.max(0, deadlineMs - awaitedMs));
      const action = { action: 'move', process, careful: true, lossless: true, waitMs } as const;
      const answer = await sendAction(cluster, app, action).catch((error) => {
        if (!(error instanceof ActionRefused)) throw error;
        stderr.write(`${app}/${process} cannot leave with its data. ${error.message}\n`);
        return null;
      });
      if (answer?.moving === undefined || answer.host === undefined) continue;
      for (const each of answer.moving) tried.add(each);
      say(`its data moves to ${answer.host}`, { to: answer.host });
      const move = { app, revision: answer.revision, volumes: answer.moving, host: answer.host };
      const outcome = await inSteps(`${continuingText(`${app}/${process}`, host)}\n${interruptedText(host)}`, () =>
        followMove(cluster, move, deadlineMs, { onRuns: (runs) => say(runsText(runs), runs) }),
      );
      awaitedMs += outcome.awaitedMs;
      if (outcome.kind === 'failed') say(outcome.text, { failure: outcome.text });
      if (outcome.kind !== 'moved') continue;
      hasMoved = true;
      const isReady = (now: AppView | null): boolean => now === null || areUsersReady(now, move.volumes);
      await poll(clockOf(cluster), deadlineMs, () => appView(cluster, app), isReady);
    }
  }
  return { hasMoved, awaitedMs };
}
