// The operation of `stellwerk db restore`. Until the promotion, it only makes snapshots, and the database keeps running.

import * as v from 'valibot';
import { Cancelled, Deposed, type OperationContext, type OperationKind } from '../../../agent/operations/kind.ts';
import { awaitApp } from '../../../apps/deployment/cluster/await-app.ts';
import { ActionRefused, sendAction } from '../../../apps/deployment/cluster/requests.ts';
import { operate, operateUntilDone, volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import type { AppView } from '../../../apps/model/api.ts';
import { shortfallLines } from '../../../apps/model/process-notes.ts';
import { hasSettled, isStuck } from '../../../apps/model/progress.ts';
import { stageOf } from '../../../apps/model/stages.ts';
import { hostsReaching } from '../../../apps/storage/model/log-view.ts';
import type { OperationAnswer, OperationRequest } from '../../../apps/storage/model/operations.ts';
import type { VolumeView } from '../../../apps/storage/model/view.ts';
import type { Parsed } from '../../../base/schema.ts';
import { preciseUtcText, utcText } from '../../../base/time-text.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits, PartlyDone } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import { restoreInput } from '../contract.ts';
import { destinationOf, type Restore, type Restored, replacedFiles, restoreKind, timeRefusal } from '../restore.ts';
import { volumeDeadlineMs } from './change.ts';
import { locate, requireLog, targetOf } from './plan/restore.ts';
import { selectIn } from './select.ts';

/** A snapshot with the rewound data. */
const resultSchema = v.object({
  app: v.string(),
  volume: v.string(),
  host: v.string(),
  snapshot: v.string(),
  lastCommitMs: v.nullable(v.number()),
});

const checkpoint = v.variant('step', [
  v.object({ step: v.literal('rewind') }),
  v.object({ step: v.literal('copy'), result: resultSchema }),
  // The two numbers describe the volume before the promotion.
  v.object({ step: v.literal('promote'), result: resultSchema, generation: v.number(), replacedAtMs: v.number() }),
]);

type Result = Parsed<typeof resultSchema>;
type RestoreCheckpoint = Parsed<typeof checkpoint>;
type Promotion = Extract<RestoreCheckpoint, { readonly step: 'promote' }>;
type Work = Restore & OperationContext<RestoreCheckpoint>;

/** For the host to list the snapshot with the former files. */
const keepingMs = 10_000;

export const restore: OperationKind<Restore, RestoreCheckpoint> = {
  name: restoreKind,
  input: restoreInput,
  checkpoint,
  // The requests to the hosts also need the right to act on the app that has the data.
  subject: ({ app, into }) => ({ app: into ?? app }),
  title: ({ app, name, into }) => `db restore ${app}/${name}${into ? ` --into ${stageOf(into)?.stage}` : ''}`,
  async run(context, input) {
    const [work, { saved }] = [{ ...input, ...context }, context];
    if (saved?.step === 'promote') return promote(work, saved);
    const promotion = await prepare(work, saved?.step === 'copy' ? saved.result : null).catch((error: Error) =>
      giveUp(work, error),
    );
    await work.step('promote', promotion);
    return promote(work, promotion);
  },
};

function titleOf({ app, name, into }: Restore): string {
  return `${into ?? app}/${name}`;
}

function giveUp(work: Work, error: Error): never {
  if (error instanceof Deposed) throw error;
  const unchanged = `The data of ${titleOf(work)} is unchanged.`;
  throw work.signal.aborted ? new Cancelled(`interrupted\n${unchanged}`) : new Error(`${error.message}\n${unchanged}`);
}

/** Puts the result on the host on which the database continues. */
async function prepare(work: Work, known: Result | null): Promise<Promotion> {
  let result = known ?? (await rewind(work));
  for (;;) {
    // The volume may move, or fail over, during each step.
    const volume = await presentVolume(work, result);
    const host = destinationOf(volume, result.host);
    if (result.app === volume.app && result.host === host) {
      const replacedAtMs = replacedFiles(volume).at(-1)?.atMs ?? 0;
      return { step: 'promote', result, generation: volume.generation ?? 0, replacedAtMs };
    }
    await work.step('copy', { step: 'copy', result });
    const copied = await copy(work, result, { app: volume.app, volume: volume.name, host });
    await work.step('copy', { step: 'copy', result: copied });
    await discard(work, result);
    result = copied;
  }
}

async function presentVolume(work: Work, result: Result): Promise<VolumeView> {
  const { cluster, app, name } = work;
  try {
    work.signal.throwIfAborted();
    return (await targetOf(cluster, await locate(cluster, await selectIn(cluster, app, name)), work)).volume;
  } catch (error) {
    await discard(work, result);
    throw error;
  }
}

async function rewind(work: Work): Promise<Result> {
  const { cluster, app, name, atMs } = work;
  const source = await locate(cluster, await selectIn(cluster, app, name));
  const { title, volume, all } = source;
  requireLog(source);
  const refusal = timeRefusal(volume, { title, atMs, nowMs: clockOf(cluster).wallMs(), silent: all.silent }, utcText);
  if (refusal !== null) throw new Error(refusal);
  await targetOf(cluster, source, work);
  await work.step('rewind', { step: 'rewind' });
  const failures: string[] = [];
  // The log of one host may be damaged, or its pool full.
  for (const host of hostsReaching(volume.log, atMs, volume.host)) {
    work.progress({ text: `Replaying the log of ${title} on ${host}` });
    try {
      const answer = await untilDone(work, [app, volume.name, 'rewind'], { host, atMs });
      for (const failure of failures) work.warn(`warning: ${failure}`);
      return { app, volume: volume.name, host, snapshot: idIn(answer), lastCommitMs: answer.lastCommitMs ?? null };
    } catch (error) {
      if (error instanceof Deposed || work.signal.aborted) throw error;
      failures.push((error as Error).message);
    }
  }
  throw new Error(failures.join('\n'));
}

async function copy(work: Work, from: Result, to: Pick<Result, 'app' | 'volume' | 'host'>): Promise<Result> {
  work.progress({ text: `Copying the data to ${to.app}/${to.volume} on ${to.host}` });
  const { lastCommitMs: _, ...source } = from;
  try {
    const answer = await untilDone(work, [to.app, to.volume, 'copy'], { host: to.host, from: source });
    return { ...from, ...to, snapshot: idIn(answer) };
  } catch (error) {
    if (error instanceof Deposed) throw error;
    if (work.signal.aborted || from.app !== to.app) {
      await discard(work, from);
      throw error;
    }
    throw new Error(
      `${(error as Error).message}\nThe data of that time is on ${from.host}. To continue on that host:  stellwerk volumes restore ${from.app}/${from.volume} --at ${from.snapshot}`,
    );
  }
}

/** The label lets a new leader find the work of the former one. */
function untilDone(
  { cluster, id, signal }: Work,
  operation: Parameters<typeof operate>[1],
  request: OperationRequest,
): Promise<OperationAnswer> {
  const label = `restore ${id} ${request.from?.snapshot ?? ''}`.trim();
  return operateUntilDone(cluster, operation, { ...request, label }, signal);
}

function idIn({ snapshot }: OperationAnswer): string {
  if (snapshot === undefined) throw new Error('the host has named no snapshot');
  return snapshot;
}

/** The host would otherwise keep it for a week, also in a full pool. */
async function discard({ cluster, warn }: Work, { app, volume, host, snapshot }: Result): Promise<void> {
  await operate(cluster, [app, volume, 'discard'], { host, snapshot }).catch(({ message }: Error) =>
    warn(
      `warning: A snapshot is left over (${message}). To free its space:  stellwerk volumes remove ${app}/${volume} --snapshot ${snapshot}`,
    ),
  );
}

async function promote(work: Work, { result, generation, replacedAtMs }: Promotion): Promise<number> {
  const [{ cluster, name, atMs }, { app, host, snapshot, lastCommitMs }] = [work, result];
  const [clock, title, see] = [clockOf(cluster), titleOf(work), `See:  stellwerk status ${app}`];
  const look = async () => (await volumesOn(cluster, app)).volumes.find((each) => each.name === result.volume);
  const isLater = (volume: VolumeView | undefined): boolean => (volume?.generation ?? 0) > generation;
  const before = await look();
  // A second promotion would undo the writes since the first.
  const wasSent = work.saved?.step === 'promote' && isLater(before);
  if (!wasSent) {
    try {
      work.signal.throwIfAborted();
      work.progress({ text: `Replacing the files of ${title}` });
      await sendAction(cluster, app, {
        action: 'promote',
        host,
        snapshots: { [result.volume]: snapshot },
        off: work.off ?? [],
      });
    } catch (error) {
      if (!(error instanceof ActionRefused) && error !== work.signal.reason) throw error;
      await discard(work, result);
      giveUp(work, error as Error);
    }
  }
  const isInPlace = (volume: VolumeView | undefined): boolean => isLater(volume) && volume?.state === 'ready';
  if (!isInPlace(await poll(clock, volumeDeadlineMs, look, isInPlace)))
    throw new PartlyDone(`The files of ${title} are not replaced yet. The cluster continues. ${see}`);
  const keptIn = (volume: VolumeView | undefined): string | null =>
    (volume && replacedFiles(volume).find((each) => each.atMs > replacedAtMs)?.id) ?? null;
  const kept = keptIn(await poll(clock, before?.state === 'lost' ? 0 : keepingMs, look, (now) => keptIn(now) !== null));
  // A failover also begins a generation, but keeps no files.
  if (wasSent && kept === null)
    throw new PartlyDone(
      `The files of ${title} were replaced during a change of the leader, perhaps by a failover instead of this restore. Check its data. To restore it:  stellwerk volumes restore ${app}/${result.volume} --at ${snapshot}`,
    );
  if (work.signal.aborted) work.warn('note: The replacement had begun, so the restore could not be cancelled.');
  const undo = kept && `stellwerk volumes restore ${app}/${result.volume} --at ${kept}`;
  work.print(
    { app, name, done: true, atMs, lastCommitMs, kept, undo } satisfies Restored,
    `${title} has the data of ${work.into ? `${work.app}/${name} at ` : ''}${utcText(atMs)}.`,
    lastCommitMs === null
      ? 'The replayed part of the log has no commit, so the last one is older.'
      : `Its last commit is from ${preciseUtcText(lastCommitMs)}.`,
    ...(undo === null ? [] : [`To undo it:  ${undo}`]),
  );
  return started(work, app);
}

/** PostgreSQL applies the log at this start. */
async function started({ cluster, name, print, progress }: Work, app: string): Promise<number> {
  const { title, process } = await selectIn(cluster, app, name);
  const processIn = (view: AppView | null) => view?.processes.find((each) => each.name === name);
  const isOver = (view: AppView | null): boolean => {
    const own = processIn(view);
    return view === null || own === undefined || hasSettled(own, () => false) || isStuck(own, view);
  };
  progress({ text: `Starting ${title}` });
  const own = processIn(await awaitApp(cluster, app, process.update.readyWithinMs, isOver));
  const isReady = own !== undefined && own.ready > 0;
  if (isReady || own?.wanted === 0) {
    const closed = `${title} is ready. If a program does not connect again:  stellwerk restart ${app}/PROCESS`;
    print(
      { app, process: name, isReady },
      isReady ? closed : `${title} is stopped, and has this data at its next start.`,
    );
    return exits.fine;
  }
  const lines = own === undefined ? [] : shortfallLines(app, own, null);
  print({ app, process: name, isReady }, `${title} is not ready yet. See:  stellwerk status ${app}`, ...lines);
  return exits.partly;
}
