// `hosts drain` as a long operation.

import { isDeepStrictEqual } from 'node:util';
import { allApps, sendAction } from '../../apps/deployment/cluster/requests.ts';
import { lateHosts } from '../../apps/deployment/cluster/spread-action.ts';
import type { AppView } from '../../apps/model/api.ts';
import { shortfallLines } from '../../apps/model/process-notes.ts';
import { formatDuration } from '../../base/durations.ts';
import { clockOf } from '../../client/clock.ts';
import type { ClusterApi } from '../../client/cluster.ts';
import { exits, PartlyDone } from '../../client/exits.ts';
import { observerOf } from '../../client/observer.ts';
import { poll } from '../../client/poll.ts';
import type { Way } from '../../features/ingress/leaving.ts';
import { Cancelled, type OperationKind } from '../operations/kind.ts';
import { overviewOf } from '../overview/client.ts';
import { type Checkpoint, checkpointSchema, type Drain, drainOf, setDrained } from './context.ts';
import { movable, refuseDiscards, withoutFiles } from './files.ts';
import { type DrainInput, drainKind } from './model/api.ts';
import { drainInput } from './model/input.ts';
import { majorityWarnings } from './model/majority.ts';
import {
  gainedHosts,
  interruptedText,
  labelOf,
  movesFrom,
  openingText,
  processesOf,
  reportedWork,
  restText,
  stallText,
  type Work,
  workLine,
} from './model/work.ts';
import { awaitOperations, requireNoOperation } from './other-operations.ts';
import { awaitStandbys } from './standbys.ts';
import { awaitVisitors, moveAddresses } from './visitors.ts';
import { moveVolumes } from './volumes.ts';

const askEveryMs = 500;
/** Stopped instances may first wait for their connections. */
const stopMs = 90_000;
/** Waiting for jobs can use up the deadline, and the host must still report what the moves have stopped. */
const afterMovesMs = 10_000;
/** The former leader may be the drained host, whose agent restarts. */
const returnMs = 60_000;
/** A new leader first collects the reports of the hosts, and refuses moves until then. */
const reportsMs = 2_000;
/** They must fit into a checkpoint. */
const maxStoppedNames = 100;

export const drainOperation: OperationKind<DrainInput, Checkpoint> = {
  name: drainKind,
  input: drainInput,
  checkpoint: checkpointSchema,
  subject: ({ host }) => ({ host }),
  title: ({ host }) => `hosts drain ${host}`,
  isSame: (running, given) => isDeepStrictEqual(running, { ...running, ...given }),
  async run(context, input) {
    const { cluster, saved, signal, warn } = context;
    if (saved !== null)
      await awaitReports(drainOf(context, input)).catch(async (error: unknown) => {
        // The former leader may have begun a move, which nobody follows yet.
        if (error instanceof Cancelled)
          error.message = [error.message, ...movesFrom(input.host, await allApps(cluster))].join('\n');
        throw error;
      });
    const apps = await allApps(cluster);
    if (saved === null) {
      // A new leader never marks the host, because somebody may have undrained it meanwhile.
      await context.step(`${input.host} gets no more work`, {});
      signal.throwIfAborted();
      if (input.stopRest && !input.discardFiles) refuseDiscards(input.host, apps);
    }
    const { host: node, reason, reboot } = input;
    const host = saved === null ? await setDrained(cluster, { node, reason, reboot }, warn) : node;
    const drain = drainOf(context, { ...input, host });
    return observerOf(cluster).inSteps(interruptedText(host), () => empty(drain, apps));
  },
};

async function awaitReports({ cluster, host, progress }: Drain): Promise<void> {
  const clock = clockOf(cluster);
  progress({ text: 'A new leader waits for the reports of the hosts' });
  const look = async () => workOf(cluster, host, await allApps(cluster));
  await poll(clock, returnMs, look, (work) => work !== null, askEveryMs);
  await clock.sleep(reportsMs);
  await lateHosts(cluster);
}

async function empty(drain: Drain, found: readonly AppView[]): Promise<number> {
  const { cluster, print, warn, host, saved } = drain;
  const hasIngress = await moveAddresses(drain);
  const before = await overviewOf(cluster);
  const stall = stallText(host, before, found);
  if (stall !== null) throw new PartlyDone(stall);
  const apps = (await awaitOperations(drain, found)) ? await allApps(cluster) : found;
  let left = await (saved.stopped ? workOf(cluster, host, apps) : followMoves(drain, await withoutFiles(drain, apps)));
  await requireNoOperation(drain, apps);
  const rest = drain.stopRest ? (left ?? []).filter(({ app }) => app !== null).map(({ name }) => name) : [];
  const stopped = [...new Set([...(saved.stopped ?? []), ...rest])];
  if (rest.length > 0) {
    await drain.step('Stopping what cannot leave', { stopped: stopped.slice(0, maxStoppedNames) });
    await sendAction(cluster, 'hosts', { action: 'stop-rest', host });
    left = await poll(
      clockOf(cluster),
      stopMs,
      async () => workOf(cluster, host, await allApps(cluster)),
      (work) => !work?.some(({ app }) => app !== null),
    );
  }
  if (left === null) {
    warn(`${host} does not answer, so its containers are unknown. Repeat this command when its agent runs.`);
    return exits.partly;
  }
  const visitors = hasIngress ? await awaitVisitors(drain) : [];
  const copies = drain.keepVolumes ? [] : await awaitStandbys(drain, apps);
  if (copies.length > 0) print({ host, empty: false, copies }, ...copies);
  if (left.length + visitors.length > 0) return reportRest(drain, left, visitors);
  if (copies.length > 0) return exits.partly;
  await drain.requireWanted();
  // The host is empty, even if this last request fails.
  const after = await overviewOf(cluster).catch(() => before);
  const warnings = majorityWarnings(after, host);
  const advice = warnings.length === 0 ? ': patch it, restart it' : ', but read the warning before you restart it';
  for (const text of warnings) warn(`warning: ${text}`);
  const prefix = stopped.length === 0 ? '' : `${stopped.join(', ')} ${stopped.length === 1 ? 'has' : 'have'} stopped. `;
  print(
    { host, empty: true, stopped },
    apps.length === 0
      ? `No container is left on it. Back to work: stellwerk hosts undrain ${host}`
      : `${prefix}${host} is empty${advice}. Back to work:  stellwerk hosts undrain ${host}`,
  );
  return exits.fine;
}

/** Prints each process when it has left. Returns what cannot leave, or has not left in time. */
async function followMoves(drain: Drain, before: readonly AppView[]): Promise<readonly Work[] | null> {
  const { cluster, print, host, saved, deadlineMs: deadline, stopRest, keepVolumes } = drain;
  const clock = clockOf(cluster);
  const startMs = clock.nowMs();
  const found = await workOf(cluster, host, before);
  const first = found ?? [];
  const { hasMoved, awaitedMs } = await moveVolumes(
    drain,
    found === null || keepVolumes || saved.areMovesOver ? [] : movable(drain, before),
  );
  await drain.step('Waiting for the instances to leave', { areMovesOver: true, awaitedMs });
  let left: readonly Work[] | null = hasMoved ? first.map((work) => ({ ...work, stays: null })) : found;
  const endMs = clock.nowMs() + Math.max(deadline - awaitedMs, Math.min(deadline, afterMovesMs));
  if (stopRest && !hasMoved && first.length > 0 && first.every(({ stays }) => stays !== null)) return first;
  print({ host, work: first }, openingText(host, first));
  const waiting = new Set(first.filter(({ app }) => app !== null));
  const width = Math.max(0, ...[...waiting].map((work) => labelOf(work).length));
  const row = (work: Work, facts: object, text: string): void =>
    print({ host, ...work, ...facts }, `  ${labelOf(work).padEnd(width)}   ${text}`);
  let now = processesOf(before);
  let told = 0;
  while (left?.some(({ stays }) => stays === null) && clock.nowMs() < endMs) {
    const others = left.filter(({ app }) => app === null).length;
    if (others !== told && others > 0) print({ host, containers: others }, `${others} containers are still there`);
    told = others;
    drain.progress({ text: left.map(workLine).join('\n') });
    await clock.sleep(askEveryMs);
    const apps = await allApps(cluster);
    now = processesOf(apps);
    left = await workOf(cluster, host, apps);
    for (const work of waiting) {
      if (left === null || left.some(({ name }) => name === work.name)) continue;
      waiting.delete(work);
      const to = gainedHosts(processesOf(before).get(work.name), now.get(work.name));
      const outcome = to.length === 0 ? 'has ended' : `to ${to.join(', ')}   ready; 0 connections left on ${host}`;
      row(work, { to }, `${outcome} after ${formatDuration(clock.nowMs() - startMs)}`);
    }
  }
  for (const work of left?.filter(({ app }) => app !== null) ?? []) {
    const process = now.get(work.name);
    const reasons = process === undefined ? [] : shortfallLines(work.app ?? '', process, null);
    row(
      work,
      {},
      work.stays === null
        ? [`has not left within ${formatDuration(deadline)}`, ...reasons].join('\n  ')
        : `stays: ${work.stays}`,
    );
  }
  return left;
}

function reportRest({ print, warn, host, stopRest }: Drain, left: readonly Work[], visitors: readonly Way[]): number {
  const stoppable = left.filter(({ app }) => app !== null && !stopRest);
  const others = left.filter((work) => !stoppable.includes(work));
  print(
    { host, empty: false, left, ...(visitors.length > 0 && { visitors }) },
    ...(stoppable.length === 0 ? [] : [restText(host, stoppable)]),
    ...visitors.map(({ pending }) => `${pending}.`),
    ...(visitors.length === 0
      ? []
      : [
          `These visitors fail while ${host} is down.${visitors.every(({ stays }) => stays) ? '' : ' Repeat the command to wait again.'}`,
        ]),
  );
  if (others.length > 0) warn(`${others.length} containers are still there: ${others.map(labelOf).join(', ')}`);
  return exits.partly;
}

/** Null: the node does not report. */
async function workOf(cluster: ClusterApi, host: string, apps: readonly AppView[]): Promise<readonly Work[] | null> {
  // A busy host may miss one request.
  const node = await poll(
    clockOf(cluster),
    5_000,
    async () => (await overviewOf(cluster)).nodes.find(({ hostname }) => hostname === host),
    (found) => found?.liveness !== 'alive' || (found.reachable && found.treeRunning !== null),
  );
  return reportedWork(host, node, apps);
}
