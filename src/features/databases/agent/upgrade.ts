// The operation of `stellwerk db upgrade`. Until the switch, the old volume is only read, and its release still serves.

import * as v from 'valibot';
import { Cancelled, type OperationContext, type OperationKind } from '../../../agent/operations/kind.ts';
import { appView } from '../../../apps/deployment/cluster/requests.ts';
import type { AppView } from '../../../apps/model/api.ts';
import { hasSettled, isStuck } from '../../../apps/model/progress.ts';
import { errorText } from '../../../base/error-text.ts';
import { type Parsed, whole } from '../../../base/schema.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits, PartlyDone } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import { upgradeInput } from '../contract.ts';
import { titleOf } from '../engines.ts';
import { copiesOf } from '../upgrade.ts';
import {
  type Change,
  commandOf,
  keptText,
  order,
  reportOf,
  requireUnchanged,
  retire,
  switchedView,
  switchOver,
  volumeDeadlineMs,
  volumesOnlyOf,
  type Work,
} from './change.ts';
import { awaitCopies, type Filled, fill } from './fill.ts';
import { Isolation } from './isolation.ts';

const checkpointSchema = v.variant('step', [
  v.object({ step: v.picklist(['start', 'stop', 'copy', 'compare', 'switch', 'retire']), attempt: whole() }),
  v.object({ step: v.literal('protect'), attempt: whole(), filledMs: v.number(), withinMs: v.number() }),
  v.object({ step: v.literal('undo'), attempt: whole(), reason: v.string() }),
]);

export type Upgrade = Parsed<typeof upgradeInput>;
type UpgradeCheckpoint = Parsed<typeof checkpointSchema>;
type Upgrading = Upgrade & Work & OperationContext<UpgradeCheckpoint>;

/** The app is stopped during each, and the copy itself may be what ends a leader. */
const maxAttempts = 2;
const maxReasonLength = 3000;

export const upgrade: OperationKind<Upgrade, UpgradeCheckpoint> = {
  name: 'db-upgrade',
  input: upgradeInput,
  checkpoint: checkpointSchema,
  subject: ({ app }) => ({ app }),
  title: (input) => commandOf(input),
  async run(context, input) {
    const work = { ...input, ...context, report: reportOf(context, input) };
    if (context.saved === null) await requireUnchanged(work);
    return context.saved === null ? begin(work, 1) : resume(work, context.saved);
  },
};

function enter(work: Upgrading, checkpoint: UpgradeCheckpoint, isolation?: Isolation): Promise<void> {
  const store = (): Promise<void> => work.step(checkpoint.step, checkpoint);
  return isolation ? isolation.untilStored(store) : store();
}

async function begin(work: Upgrading, attempt: number): Promise<number> {
  const taken = (await volumesOnlyOf(work, work.to, work.from)).filter(({ host }) => host !== null);
  const foreign = attempt === 1 && taken.find(({ name }) => !work.leftovers.includes(name));
  if (foreign) throw new Error(`the volume "${foreign.name}" has appeared in the meantime.\nNothing was changed.`);
  await enter(work, { step: 'start', attempt });
  return switchAfter(work, attempt, async (isolation) => {
    for (const { name } of taken) await order(work, 'remove-volume', name);
    const filled = await fill(work, isolation, (step) => enter(work, { step, attempt }, isolation));
    await enter(work, { step: 'protect', attempt, ...filled }, isolation);
    await protect(work, isolation, filled);
  });
}

async function resume(work: Upgrading, saved: UpgradeCheckpoint): Promise<number> {
  const { attempt } = saved;
  if (saved.step === 'retire') return finish(work);
  if (saved.step === 'switch') return switchAndFinish(work, attempt);
  if (saved.step === 'undo') throw failure(work, saved.reason, await returnToOld(work, attempt, saved.reason));
  if (saved.step === 'protect')
    return switchAfter(work, attempt, async (isolation) => {
      await isolation.takeOverStop();
      await protect(work, isolation, saved);
    });
  // The stream has ended with its leader, and has left a part of the data.
  const reason = 'the leader has changed during the copy';
  if (work.signal.aborted || attempt >= maxAttempts)
    return giveUp(work, attempt, work.signal.aborted ? 'interrupted' : reason);
  work.report.note(`The leader has changed. ${work.app} returns to ${titleOf(work.from)}, and the copy begins again.`);
  if (await returnToOld(work, attempt, reason)) return begin(work, attempt + 1);
  throw failure(work, reason, false);
}

async function switchAfter(
  work: Upgrading,
  attempt: number,
  prepare: (isolation: Isolation) => Promise<void>,
): Promise<number> {
  try {
    await new Isolation(work, attempt).during(async (isolation) => {
      await prepare(isolation);
      await enter(work, { step: 'switch', attempt }, isolation);
    });
  } catch (error) {
    return giveUp(work, attempt, errorText(error));
  }
  return switchAndFinish(work, attempt);
}

/** After the switch, a failover would otherwise start the app on a snapshot from the middle of the import. */
async function protect(work: Upgrading, isolation: Isolation, filled: Filled): Promise<void> {
  await isolation.endServers();
  if (await awaitCopies(work, isolation, 'protect', filled))
    work.report.step('protect', 'the copy of the new volume is complete');
}

async function switchAndFinish(work: Upgrading, attempt: number): Promise<number> {
  const { app, name, from, to } = work;
  const result = await switchOver(work, new Isolation(work, attempt).token);
  if (result instanceof Error) return giveUp(work, attempt, result.message);
  if (result !== exits.fine)
    throw new PartlyDone(
      `${app}/${name} has switched to ${titleOf(to)}, but ${app} is not ready. To return to ${titleOf(from)}:  ${undoCommand(work)}`,
    );
  await enter(work, { step: 'retire', attempt });
  return finish(work);
}

function undoCommand({ app, name }: Change): string {
  return `stellwerk db upgrade ${app}/${name} --undo`;
}

/** The old volume is removed only when the new one serves, and has the copies that protect it. */
async function finish(work: Upgrading): Promise<number> {
  const { app, name, report, from, to } = work;
  const hasCopies = copiesOf(await switchedView(work), to.volumes).some(({ state }) => state === 'current');
  const stays = `No other host has the new data yet, so the volume "${from.volumes[0]}" stays until you remove it. See:  stellwerk volumes list ${app}`;
  const lines = work.isProtected && !hasCopies ? [stays] : await retire(work);
  if (work.signal.aborted) report.note('The switch had begun, so the upgrade could not be cancelled.');
  report.print({ kind: 'upgraded', app, name, undo: undoCommand(work) }, [
    `${app}/${name} has ${titleOf(to)}.`,
    ...lines,
    `To return to ${titleOf(from)}, and give up all writes from now on:  ${undoCommand(work)}`,
  ]);
  return exits.fine;
}

async function giveUp(work: Upgrading, attempt: number, reason: string): Promise<never> {
  work.report.note('The upgrade is given up.');
  // The new volume may have filled the disk. A leader with an earlier checkpoint cannot switch once the app has run.
  enter(work, { step: 'undo', attempt, reason: reason.slice(0, maxReasonLength) }).catch(() => {});
  throw failure(work, reason, await returnToOld(work, attempt, reason));
}

function failure(work: Upgrading, reason: string, runs: boolean): Error {
  return new (work.signal.aborted ? Cancelled : Error)(
    `${reason}\n${keptText(work)} ${runs ? `${work.app} runs.` : `See:  stellwerk status ${work.app}`}`,
  );
}

/** Returns whether the app runs as before. */
async function returnToOld(work: Upgrading, attempt: number, reason: string): Promise<boolean> {
  const { app, cluster, report, from, to, serving } = work;
  report.progress('undo', `${app} returns to ${titleOf(from)}, with all its data`);
  const revision = await new Isolation(work, attempt).end().catch(({ message }: Error) => {
    throw new PartlyDone(
      `${reason}\n${keptText(work)} ${app} starts within two minutes after the cluster has a leader: ${message}`,
    );
  });
  const unready = ({ processes }: AppView) =>
    processes.filter((each) => each.once === undefined && !hasSettled(each, () => false));
  const view = await poll(
    clockOf(cluster),
    volumeDeadlineMs,
    () => appView(cluster, app),
    (now) =>
      now === null || (now.revision >= revision && (!now.starting || unready(now).every((each) => isStuck(each, now)))),
  );
  // Another deployment may have served with the new volume.
  if (view?.release !== serving) return false;
  // Another attempt removes the volume if this fails.
  for (const { name } of await volumesOnlyOf(work, to, from)) await order(work, 'remove-volume', name).catch(() => {});
  return !view.stopped && unready(view).length === 0;
}
