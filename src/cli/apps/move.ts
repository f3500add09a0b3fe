import { followMove } from '../../apps/deployment/cluster/follow-move.ts';
import { ActionRefused, type ActionResult, appView, sendAction } from '../../apps/deployment/cluster/requests.ts';
import { writtenOf } from '../../apps/deployment/cluster/written.ts';
import type { MoveAction } from '../../apps/model/api.ts';
import { continuingText, moveText, runsText, type StartedMove } from '../../apps/model/move-view.ts';
import { mayRun } from '../../apps/model/presence.ts';
import { presenceText } from '../../apps/storage/model/copy-view.ts';
import { groupOf } from '../../apps/storage/model/ways-out.ts';
import { clockOf } from '../../client/clock.ts';
import type { Cluster } from '../../client/cluster.ts';
import { exits } from '../../client/exits.ts';
import { sayOnInterrupt } from '../remote/interrupt.ts';
import type { WaitOptions } from '../remote/options.ts';
import type { Session } from '../remote/session.ts';
import { settle } from './change.ts';
import { confirmLoss, moveLoss } from './data-loss.ts';
import { confirmOff, type OffOptions } from './host-off.ts';
import { holdingsOf, knownState, lostAmong, waysLines } from './lost-volumes.ts';
import { confirmDiscard } from './restart-losses.ts';

export interface MoveOptions extends WaitOptions, OffOptions {
  readonly force: boolean;
  readonly empty: boolean;
  readonly useCopy: boolean;
  readonly yes: boolean;
}

/** `name` is a process or a volume. Without `host`, the scheduler chooses one. */
export async function move(
  session: Session,
  app: string,
  { name, host }: { readonly name: string; readonly host: string | undefined },
  options: MoveOptions,
): Promise<number> {
  const { deadline, force, empty, useCopy, yes } = options;
  const { cluster, print } = session;
  const view = await appView(cluster, app);
  const processes = view?.processes ?? [];
  const process =
    processes.find((each) => each.name === name) ??
    processes.find(({ volumes }) => volumes.some((volume) => volume.name === name));
  const data = useCopy ? (empty ? 'any' : 'copy') : empty ? 'empty' : undefined;
  const state = await knownState(cluster);
  const known = state?.apps[app];
  const named = process?.volumes.map((each) => each.name) ?? [name];
  const group = known === undefined ? named : named.flatMap((each) => groupOf(known, each));
  const movers = processes.filter((each) => each === process || each.volumes.some(({ name }) => group.includes(name)));
  // The cluster refuses all ways out while the host of a volume answers.
  const lost = lostAmong(known, named).filter(({ app, volume }) => !mayRun(state?.hosts[app.volumes[volume] ?? '']));
  const ways = async (): Promise<readonly string[]> =>
    state === null || lost.length === 0 ? [] : waysLines(await holdingsOf(cluster, state), lost);
  if (!yes) {
    const volumes =
      process === undefined
        ? (view?.idleVolumes ?? []).filter((each) => each.name === name && each.kind === 'unused')
        : movers.flatMap((each) => each.volumes);
    const loss = moveLoss(app, volumes, { host, force, empty, useCopy });
    if (loss.length > 0) await confirmLoss([...loss, ...(await ways())], 'Move anyway?');
  }
  const staying = (await writtenOf(cluster, app)).instances.filter(
    (each) => each.folders.length > 0 && each.host !== host && movers.some(({ name }) => name === each.process),
  );
  await confirmDiscard(app, staying, { action: 'The move', question: 'Move anyway?', yes });
  // After the question, because the operator may have copied files meanwhile.
  await sendAction(cluster, app, { action: 'survey' });
  const action: MoveAction = {
    action: 'move',
    process: name,
    ...(host !== undefined && { host }),
    careful: !force,
    waitMs: deadline,
    ...(data && { data }),
  };
  const answer = await sendMove(cluster, app, action, [], options).catch(async (error: unknown) => {
    throw error instanceof ActionRefused
      ? Object.assign(error, { message: [error.message, ...(await ways())].join('\n') })
      : error;
  });
  const { revision, note, dataUpTo, moving, host: target = host ?? '' } = answer;
  if (note !== undefined) print({ app }, note);
  if (dataUpTo !== undefined) print({ app, host: target, dataUpTo }, presenceText(dataUpTo));
  const from = view?.storage?.find((each) => moving?.includes(each.name))?.host;
  const ofAction = from === undefined ? null : sayOnInterrupt(continuingText(`${app}/${name}`, from));
  const code = moving && (await transfer(session, name, { app, revision, volumes: moving, host: target }, deadline));
  if (ofAction !== null) sayOnInterrupt(ofAction);
  if (code !== undefined && code !== exits.fine) return code;
  if (process === undefined) return exits.fine;
  return settle(session, {
    app,
    revision,
    names: movers.map((each) => each.name),
    deadline,
    isOld: (each) => each.host !== target,
  });
}

/** Only the scheduler knows whether a host must be off. `off` has the confirmed hosts, and gets further ones. */
export async function sendMove(
  cluster: Cluster,
  app: string,
  action: MoveAction,
  off: string[],
  options: OffOptions,
): Promise<ActionResult> {
  try {
    return await sendAction(cluster, app, { ...action, ...(off.length > 0 && { off }) });
  } catch (error) {
    const host = error instanceof ActionRefused && error.code === 'may-run' ? error.host : undefined;
    if (host === undefined || off.includes(host)) throw error;
    await confirmOff(cluster, host, options);
    off.push(host);
    return sendMove(cluster, app, action, off, options);
  }
}

const reportEveryMs = 5_000;

async function transfer(
  { cluster, print }: Session,
  name: string,
  move: StartedMove,
  deadlineMs: number,
): Promise<number> {
  const { app, host } = move;
  const clock = clockOf(cluster);
  let told = { phase: '', atMs: 0 };
  const outcome = await followMove(cluster, move, deadlineMs, {
    onProgress(moving, isAppStopped) {
      if (moving.phase === told.phase && clock.nowMs() - told.atMs < reportEveryMs) return;
      told = { phase: moving.phase, atMs: clock.nowMs() };
      print({ app, ...moving }, `${app}/${name}: ${moveText(moving, isAppStopped)}`);
    },
    onRuns: (runs) => print({ app, to: host, ...runs }, `${app}/${name}: ${runsText(runs)}`),
  });
  if (outcome.kind === 'moved') return exits.fine;
  if (outcome.kind === 'failed') throw new Error(`${app}/${name} has not moved; ${outcome.text}`);
  print({ app, done: false }, `${app}/${name} is still moving to ${host}. The move continues without this command.`);
  return exits.partly;
}
