import { stderr } from 'node:process';
import type { AppView } from '../../../apps/model/api.ts';
import { followMove } from '../../apps/follow-move.ts';
import { appView, Refusal, sendAction } from '../../apps/requests.ts';
import type { Session } from '../../remote/session.ts';
import { poll } from '../../remote/watch.ts';

function runsOn(view: AppView | null, host: string): readonly string[] {
  return (view?.runs ?? []).flatMap((run) =>
    run.host === host && !['lost', 'finished'].includes(run.state) ? run.name : [],
  );
}

/**
 * Moves the volumes of the processes on a host, one group after the other, so that only one of them is stopped at a
 * time. Those that cannot leave stay as they are. Returns whether any has moved.
 */
export async function moveVolumes(
  { cluster, print }: Session,
  host: string,
  apps: readonly AppView[],
  deadlineMs: number,
): Promise<boolean> {
  let hasMoved = false;
  /** All runs share one deadline. */
  const endMs = performance.now() + deadlineMs;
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
      // The move would stop a run that has the volume.
      const awaited = runsOn(view, host);
      if (awaited.length > 0) {
        say(`its data waits for the end of ${awaited.join(', ')}`, { awaited });
        const look = async () => runsOn(await appView(cluster, app), host);
        const late = await poll(endMs - performance.now(), look, (names) => names.length === 0);
        if (late.length > 0)
          say(`the deadline has passed; a move stops ${late.join(', ')} if it has the volume`, { late });
      }
      const answer = await sendAction(cluster, app, { action: 'move', process, careful: true, lossless: true }).catch(
        (error) => {
          if (!(error instanceof Refusal)) throw error;
          stderr.write(`${app}/${process} cannot leave with its data. ${error.message}\n`);
          return null;
        },
      );
      if (answer?.moving === undefined || answer.host === undefined) continue;
      for (const each of answer.moving) tried.add(each);
      say(`its data moves to ${answer.host}`, { to: answer.host });
      const move = { app, revision: answer.revision, volumes: answer.moving, host: answer.host };
      const outcome = await followMove(cluster, move, deadlineMs, () => {});
      if (outcome.kind === 'failed') say(outcome.text, { failure: outcome.text });
      if (outcome.kind !== 'moved') continue;
      hasMoved = true;
      const isReady = (now: AppView | null): boolean =>
        now?.processes.every(
          (each) => each.ready >= each.wanted || !each.volumes.some(({ name }) => move.volumes.includes(name)),
        ) ?? true;
      await poll(deadlineMs, () => appView(cluster, app), isReady);
    }
  }
  return hasMoved;
}
