// What an upgrade and its reversal have in common: the switch to a release in which only the database differs.

import type { OperationContext } from '../../../agent/operations/kind.ts';
import { followOrder } from '../../../apps/deployment/cluster/orders.ts';
import { ActionRefused, appView, sendAction } from '../../../apps/deployment/cluster/requests.ts';
import { volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import { Report } from '../../../apps/deployment/report.ts';
import { follow, rollOut } from '../../../apps/deployment/start/follow.ts';
import type { AppView } from '../../../apps/model/api.ts';
import { requireIdle } from '../../../apps/model/progress.ts';
import type { VolumeView } from '../../../apps/storage/model/view.ts';
import type { Parsed } from '../../../base/schema.ts';
import type { ClusterApi } from '../../../client/cluster.ts';
import { exits, PartlyDone } from '../../../client/exits.ts';
import type { changeInput } from '../contract.ts';
import { titleOf } from '../engines.ts';

export type Change = Parsed<typeof changeInput>;
export type Side = Change['from'];

export interface Work extends Change {
  readonly cluster: ClusterApi;
  readonly report: Report;
}

/** For the scheduler and the hosts to confirm a change of volumes. */
export const volumeDeadlineMs = 300_000;

export function commandOf({ app, name }: Pick<Change, 'app' | 'name'>, isUndo = false): string {
  return `db upgrade ${app}/${name}${isUndo ? ' --undo' : ''}`;
}

/** The output has the events of a deployment. */
export function reportOf(context: Pick<OperationContext, 'print' | 'progress' | 'formerMs'>, change: Change): Report {
  const earlierMs = change.earlierMs + context.formerMs;
  const write = (event: object, lines: readonly string[]): void => {
    context.progress(null);
    context.print(event, ...lines);
  };
  const report = new Report({ write }, performance.now() - earlierMs, earlierMs);
  report.progress = (step, text) => context.progress({ text: `${step}: ${text}` });
  return report;
}

/** The command has made its checks before a question and an upload, which can take any time. */
export async function requireUnchanged({ cluster, app, serving }: Work): Promise<void> {
  const view = await appView(cluster, app);
  if (view?.release !== serving) throw new Error(`Another deployment of ${app} has come first.\nNothing was changed.`);
  requireIdle(view);
}

/** Returns the exit code, or the refusal if the release has never served. With `token`, it ends that stop. */
export async function switchOver(work: Work, token?: string): Promise<number | ActionRefused> {
  const { app, cluster, report, release: id, serving, to } = work;
  const wish = { client: cluster, app, report, stepMs: to.readyWithinMs };
  const action = { action: 'switch', release: id, from: serving, ...(token && { token }) } as const;
  try {
    return await rollOut({ ...wish, action, wait: true });
  } catch (error) {
    if (!(error instanceof ActionRefused)) throw error;
    // A former leader may have switched. The scheduler refuses a repetition after a failure or another change.
    const { releases = [], updates = [], revision = 0 } = (await appView(cluster, app)) ?? {};
    const own = releases.filter((each) => each.id === id && each.number > serving);
    const update = updates.find(({ release }) => own.some(({ number }) => number === release));
    if (update === undefined) return own.some(({ state }) => state !== 'superseded') ? exits.partly : error;
    return (await follow(wish, { revision, update: update.id, release: update.release, id })) ?? exits.partly;
  }
}

/** A restore or a deployment may have come between two leaders. */
export async function switchedView({ cluster, app, name, to }: Work): Promise<AppView> {
  const view = await appView(cluster, app);
  const used = view?.processes.find((each) => each.name === name)?.volumes ?? [];
  if (view !== null && to.volumes.every((volume) => used.some((each) => each.name === volume))) return view;
  throw new PartlyDone(
    `${app}/${name} no longer uses the volume "${to.volumes[0]}", so no volume is removed. See:  stellwerk status ${app}`,
  );
}

/** The volumes of `own` that `other` lacks, as far as they exist. */
export async function volumesOnlyOf(
  { app, cluster }: Pick<Work, 'app' | 'cluster'>,
  own: Pick<Side, 'volumes'>,
  other: Pick<Side, 'volumes'>,
): Promise<readonly VolumeView[]> {
  const { volumes } = await volumesOn(cluster, app);
  return volumes.filter(({ name }) => own.volumes.includes(name) && !other.volumes.includes(name));
}

/** Returns when the hosts that answer have carried it out. */
export async function order(work: Work, action: 'remove-volume' | 'unremove-volume', volume: string): Promise<void> {
  const { app, cluster, report } = work;
  const answer = await sendAction(cluster, app, { action, volume });
  const refusals = await followOrder(cluster, app, answer, volumeDeadlineMs, (text) => report.warn(text));
  if (refusals?.length) throw new PartlyDone(refusals.join('\n'));
}

/** Removes the volumes of the former side if that can be undone, and says what has become of each. */
export async function retire(work: Work, remark = ''): Promise<readonly string[]> {
  const retired = async ({ app, name, obstacle }: VolumeView): Promise<string> => {
    const stays = `The volume ${app}/${name} stays until you run:  stellwerk volumes remove ${app}/${name}`;
    if (obstacle !== null) return stays;
    return order(work, 'remove-volume', name).then(
      () => `The volume ${app}/${name} is kept for a week.${remark}`,
      ({ message }: Error) => `${message}\n${stays}`,
    );
  };
  return Promise.all((await volumesOnlyOf(work, work.from, work.to)).map(retired));
}

export function keptText({ app, name, from }: Change): string {
  return `${app}/${name} still has ${titleOf(from)} and all its data.`;
}
