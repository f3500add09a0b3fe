// The operation of `stellwerk db upgrade --undo`.

import * as v from 'valibot';
import { Cancelled, type OperationKind } from '../../../agent/operations/kind.ts';
import { appView } from '../../../apps/deployment/cluster/requests.ts';
import type { Parsed } from '../../../base/schema.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits, PartlyDone } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import { undoInput } from '../contract.ts';
import { titleOf } from '../engines.ts';
import {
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

const checkpointSchema = v.variant('step', [
  v.object({ step: v.picklist(['restore', 'switch', 'retire']) }),
  v.object({ step: v.literal('undo'), reason: v.string() }),
]);

export type Undo = Parsed<typeof undoInput>;
type UndoCheckpoint = Parsed<typeof checkpointSchema>;

export const undo: OperationKind<Undo, UndoCheckpoint> = {
  name: 'db-undo',
  input: undoInput,
  checkpoint: checkpointSchema,
  subject: ({ app }) => ({ app }),
  title: (input) => commandOf(input, true),
  async run(context, input) {
    const { cluster, saved, signal } = context;
    const work = { ...input, cluster, report: reportOf(context, input) };
    const { app, name, report, to } = work;
    const enter = (checkpoint: UndoCheckpoint): Promise<void> => context.step(checkpoint.step, checkpoint);
    const giveUp = async (reason: string): Promise<never> => {
      await enter({ step: 'undo', reason });
      for (const volume of input.removed)
        await order(work, 'remove-volume', volume).catch(({ message }: Error) => report.warn(message));
      throw new (signal.aborted ? Cancelled : Error)(`${reason}\n${keptText(work)}`);
    };

    if (saved?.step === 'undo') return giveUp(saved.reason);
    if (saved === null) await requireUnchanged(work);
    if (saved === null || saved.step === 'restore') {
      await enter({ step: 'restore' });
      for (const volume of to.volumes) await bringBack(work, volume);
      await enter({ step: 'switch' });
    }
    if (saved?.step !== 'retire') {
      if (signal.aborted && !(await hasSwitched(work))) return giveUp('interrupted');
      const result = await switchOver(work);
      if (result instanceof Error) return giveUp(result.message);
      if (result !== exits.fine) return result;
      await enter({ step: 'retire' });
    }
    await switchedView(work);
    if (signal.aborted) report.note('The switch had begun, so it could not be cancelled.');
    report.print({ kind: 'undone', app, name, givenUpSince: input.sinceMs || null }, [
      `${app}/${name} has ${titleOf(to)} again. Write that version in the project before the next deployment.`,
      ...(await retire(work, ' It has the writes that were given up.')),
    ]);
    return exits.fine;
  },
};

async function hasSwitched({ cluster, app, release, serving }: Work): Promise<boolean> {
  const { releases = [] } = (await appView(cluster, app)) ?? {};
  return releases.some(({ id, number }) => id === release && number > serving);
}

async function bringBack(work: Work, name: string): Promise<void> {
  const { app, cluster } = work;
  const look = async () => (await volumesOnlyOf(work, { volumes: [name] }, work.from))[0];
  const isListed = async (): Promise<boolean> => (await look())?.generation != null;
  // The order of a former leader may complete at any moment, and the scheduler then refuses another.
  if (!(await isListed()))
    await order(work, 'unremove-volume', name).catch(
      async (error: Error) => (await isListed()) || Promise.reject(error),
    );
  const { host = null, generation = null } = (await look()) ?? {};
  if (host === null)
    throw new PartlyDone(
      `no host that answers has the folder of "${name}". If its host is lost, first run:  stellwerk volumes restore ${app}/${name} --at now`,
    );
  if (generation === null)
    throw new PartlyDone(`the folder of ${app}/${name} on ${host} is not its last one, and may lack writes`);
  if ((await poll(clockOf(cluster), volumeDeadlineMs, look, (each) => each?.state === 'ready'))?.state !== 'ready')
    throw new PartlyDone(`the scheduler has not confirmed ${app}/${name} yet; see: stellwerk status ${app}`);
}
