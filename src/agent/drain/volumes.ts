import { followMove } from '../../apps/deployment/cluster/follow-move.ts';
import { ActionRefused, appView, sendAction } from '../../apps/deployment/cluster/requests.ts';
import type { AppView } from '../../apps/model/api.ts';
import {
  areUsersReady,
  continuingText,
  moveText,
  processesWith,
  runsText,
  type StartedMove,
} from '../../apps/model/move-view.ts';
import { clockOf } from '../../client/clock.ts';
import { observerOf } from '../../client/observer.ts';
import { poll } from '../../client/poll.ts';
import type { Drain } from './context.ts';
import { interruptedText } from './model/work.ts';

export interface Moves {
  readonly hasMoved: boolean;
  readonly awaitedMs: number;
}

interface Owner {
  readonly app: string;
  readonly process: string;
  /** APP/PROCESS */
  readonly title: string;
}

/**
 * Moves the volumes of the processes on a host, one group after the other, so that only one of them is stopped at a
 * time. Those that cannot leave stay as they are.
 */
export async function moveVolumes(drain: Drain, apps: readonly AppView[]): Promise<Moves> {
  const { cluster, host, saved, deadlineMs } = drain;
  let [hasMoved, awaitedMs] = [saved.moving !== undefined, saved.awaitedMs ?? 0];
  const owners = apps.flatMap(({ name: app, processes }) =>
    processes.map(({ name, volumes }) => ({ app, process: name, title: `${app}/${name}`, volumes })),
  );
  const resumed = owners.findIndex(({ title }) => title === saved.moving);
  const tried = new Set<string>();
  for (const owner of owners.slice(Math.max(0, resumed))) {
    const { app, title, volumes } = owner;
    const isResumed = title === saved.moving;
    const volume = volumes.find((each) => isResumed || each.host === host)?.name;
    if (volume === undefined || tried.has(`${app}/${volume}`)) continue;
    const view = await appView(cluster, app);
    const now = view?.storage.find(({ name }) => name === volume);
    if (view === null || now === undefined || (now.host !== host && !isResumed)) continue;
    await drain.step(`Moving ${title} with its data`, { moving: title, awaitedMs });
    // A second request for a move that has just ended would move the data once more.
    const target = now.moving?.to ?? now.host;
    const move =
      isResumed && target !== host
        ? { app, revision: view.revision, volumes: volumes.map(({ name }) => name), host: target }
        : await startMove(drain, owner, Math.round(Math.max(0, deadlineMs - awaitedMs)));
    if (move === null) continue;
    for (const each of move.volumes) tried.add(`${app}/${each}`);
    const outcome = await follow(drain, owner, move);
    awaitedMs += outcome.awaitedMs;
    if (outcome.kind === 'failed') say(drain, owner, outcome.text, { failure: outcome.text });
    if (outcome.kind === 'running') drain.warn(continuingText(title, host));
    if (outcome.kind !== 'moved') continue;
    hasMoved = true;
    await awaitUsers(drain, owner, move);
  }
  return { hasMoved, awaitedMs };
}

function say({ print, host }: Drain, { app, process, title }: Owner, text: string, facts: object): void {
  print({ host, app, process, ...facts }, `${title}: ${text}`);
}

async function startMove(drain: Drain, owner: Owner, waitMs: number): Promise<StartedMove | null> {
  const { app, process, title } = owner;
  const action = { action: 'move', process, careful: true, lossless: true, waitMs } as const;
  const answer = await sendAction(drain.cluster, app, action).catch((error) => {
    if (!(error instanceof ActionRefused)) throw error;
    drain.warn(`${title} cannot leave with its data. ${error.message}`);
    return null;
  });
  if (answer?.moving === undefined || answer.host === undefined) return null;
  say(drain, owner, `its data moves to ${answer.host}`, { to: answer.host });
  return { app, revision: answer.revision, volumes: answer.moving, host: answer.host };
}

function follow(drain: Drain, owner: Owner, move: StartedMove): ReturnType<typeof followMove> {
  const { cluster, host, deadlineMs, progress } = drain;
  const continuing = continuingText(owner.title, host);
  return observerOf(cluster).inSteps(`${continuing}\n${interruptedText(host)}`, () =>
    followMove(cluster, move, deadlineMs, {
      onProgress: (...state) => progress({ text: `${owner.title}: ${moveText(...state)}` }),
      onRuns(runs) {
        say(drain, owner, runsText(runs), runs);
        progress({ text: `${owner.title}: ${runsText(runs)}` });
      },
    }).catch((error: Error) => {
      error.message += `\n${continuing}`;
      throw error;
    }),
  );
}

async function awaitUsers(drain: Drain, owner: Owner, { app, volumes, host }: StartedMove): Promise<void> {
  const { cluster, deadlineMs } = drain;
  const look = async (): Promise<string | null> => {
    const view = await appView(cluster, app);
    if (view === null || areUsersReady(view, volumes)) return null;
    const instances = processesWith(view, volumes).flatMap((each) => each.instances);
    const detail = instances.find((each) => each.host === host && each.detail)?.detail;
    const text = `not ready on ${host} yet${detail ? `: it ${detail}` : ''}`;
    drain.progress({ text: `${owner.title}: ${text}` });
    return text;
  };
  const failure = await poll(clockOf(cluster), deadlineMs, look, (text) => text === null);
  if (failure !== null) say(drain, owner, failure, { failure });
}
