// The steps of `stellwerk hosts drain` and `undrain`. The decisions are those of the commands.

import { type IngressView, ingressPath } from '../../../src/apps/ingress/api.ts';
import type { AppView } from '../../../src/apps/model/api.ts';
import { type VolumesView, volumesPath } from '../../../src/apps/storage/model/view.ts';
import { addressesOn, namesOn, type Way } from '../../../src/cli/cluster/ingress/leaving.ts';
import { copiesOn, openCopies } from '../../../src/cli/cluster/nodes/drain-copies.ts';
import {
  isComingTo,
  isMissingOn,
  movesFrom,
  processesOf,
  stallText,
  undrainedText,
  type Work,
} from '../../../src/cli/cluster/nodes/drain-work.ts';
import { majorityWarnings } from '../../../src/cli/cluster/nodes/majority.ts';
import type { Progress, Result } from '../actions/action.ts';
import { get, post, watch } from '../actions/requests.ts';
import { sendAction } from '../actions/scheduler.ts';
import { drainResult, workLine } from './drain-text.ts';
import { drainedWork, type HostWork, hostWork, settle } from './host-work.ts';
import { moveVolumes } from './move-volumes.ts';

export interface DrainOptions {
  reason: string;
  keepVolumes: boolean;
  stopRest: boolean;
}

export async function drain(
  host: string,
  { reason, keepVolumes, stopRest }: DrainOptions,
  progress: Progress,
): Promise<Result> {
  const { apps } = await hostWork(host);
  const notes = await change({ node: host, ...(reason !== '' && { reason }) });
  progress.step(`${host} gets no more work`);
  await awaitVisitors(progress, 'Moving floating addresses', (view) => addressesOn(host, view));
  const first = await settle(
    progress,
    () => drainedWork(host),
    ({ work }) => (work === null ? [silence(host)] : []),
  );
  const stall = stallText(host, first.overview, apps);
  if (stall !== null) return { outcome: 'open', text: stall };
  const failures = first.work === null || keepVolumes ? [] : await moveVolumes(host, apps, progress);
  progress.step('Waiting for the instances to leave');
  let left = await awaitWork(host, progress, ({ stays }) => stays === null);
  const rest = stopRest ? (left?.filter(({ app }) => app !== null) ?? []) : [];
  if (rest.length > 0) {
    progress.step(`Stopping ${rest.map(({ name }) => name).join(', ')}`);
    await sendAction('hosts', { action: 'stop-rest', host });
    left = await awaitWork(host, progress, ({ app }) => app !== null);
    notes.push(`The stopped processes stay down until you undrain ${host} or another host takes them.`);
  }
  const visitors = await awaitVisitors(progress, 'Leading visitors away', (view) => [
    ...addressesOn(host, view),
    ...namesOn(host, view),
  ]);
  const copies = keepVolumes ? [] : await awaitCopies(host, apps, progress);
  // These waits can take minutes, and somebody may have undrained the host meanwhile.
  const { work, overview } = await watch(progress, () => drainedWork(host));
  notes.push(...majorityWarnings(overview, host));
  const result = drainResult(host, work ?? left, [...visitors, ...copies], [...failures, ...notes]);
  // The host may be empty although a process has not started elsewhere.
  return failures.length > 0 ? { ...result, outcome: 'open' } : result;
}

export async function undrain(host: string, progress: Progress): Promise<Result> {
  const notes = await change({ node: host, undo: true });
  progress.step(`Starting the instances that have waited for ${host}`);
  const missingIn = ({ apps }: HostWork) =>
    [...processesOf(apps)]
      .filter(([, process]) => isMissingOn(host, process))
      .map(([name, process]) => ({ text: `${name} is not ready there.`, isAwaited: isComingTo(host, process) }));
  const last = await settle(progress, () => hostWork(host), missingIn);
  const missing = [...(last.work === null ? [silence(host)] : []), ...missingIn(last)].map(({ text }) => text);
  return {
    outcome: missing.length === 0 ? 'done' : 'open',
    text: missing.length === 0 ? undrainedText(host, []) : `${host} is no longer drained.`,
    notes: [...missing, ...movesFrom(host, last.apps), ...notes],
  };
}

async function change(body: object): Promise<string[]> {
  const { untold } = await post<{ readonly untold: readonly string[] }>('/v1/drain', body);
  return untold.length === 0 ? [] : [`Not told yet: ${untold.join(', ')}. They learn it when they return.`];
}

function silence(host: string) {
  return { text: `${host} does not report its containers.`, isAwaited: false };
}

async function awaitWork(host: string, progress: Progress, isAwaited: (work: Work) => boolean) {
  const pendingIn = ({ work }: HostWork) =>
    work?.map((each) => ({ text: workLine(each), isAwaited: isAwaited(each) })) ?? [silence(host)];
  return (await settle(progress, () => drainedWork(host), pendingIn)).work;
}

/** Returns a sentence for each way on which visitors still reach the host. */
async function awaitVisitors(progress: Progress, step: string, waysIn: (view: IngressView) => readonly Way[]) {
  const look = async () => {
    const ways = waysIn(await get<IngressView>(`${ingressPath}?if-used`));
    if (ways.length > 0) progress.step(step);
    return ways.map(({ pending, stays }) => ({ text: `${pending}.`, isAwaited: !stays }));
  };
  return (await settle(progress, look, (ways) => ways)).map(({ text }) => text);
}

async function awaitCopies(host: string, before: readonly AppView[], progress: Progress): Promise<readonly string[]> {
  if (!before.some(({ standby }) => standby?.role === 'standby')) return [];
  progress.step('Waiting until another host has the copies of the standby');
  const stored = copiesOn(host, before, await watch(progress, () => get<VolumesView>(volumesPath)));
  const look = async () => openCopies(host, stored, (await drainedWork(host)).apps);
  return (await settle(progress, look, (copies) => copies)).map(({ text }) => text);
}
