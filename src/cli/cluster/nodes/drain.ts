import { overviewOf } from '../../../agent/overview/client.ts';
import { allApps, sendAction } from '../../../apps/deployment/cluster/requests.ts';
import type { AppView } from '../../../apps/model/api.ts';
import { shortfallLines } from '../../../apps/model/process-notes.ts';
import { formatDuration } from '../../../base/durations.ts';
import { accepted } from '../../../client/agent.ts';
import { clockOf } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { exits, PartlyDone } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import { plainText } from '../../../terminal/plain.ts';
import { inSteps } from '../../remote/interrupt.ts';
import type { WaitOptions } from '../../remote/options.ts';
import type { Session } from '../../remote/session.ts';
import { awaitVisitors, moveAddresses } from '../ingress/drain.ts';
import type { Way } from '../ingress/leaving.ts';
import { awaitStandbys } from './drain-standbys.ts';
import { moveVolumes } from './drain-volumes.ts';
import {
  gainedHosts,
  interruptedText,
  isComingTo,
  isMissingOn,
  labelOf,
  movesFrom,
  openingText,
  processesOf,
  reportedWork,
  restText,
  stallText,
  undrainedText,
  type Work,
} from './drain-work.ts';
import { majorityWarnings } from './majority.ts';

export interface DrainOptions extends WaitOptions {
  readonly reason?: string;
  readonly stopRest: boolean;
  readonly keepVolumes: boolean;
}

const askEveryMs = 500;
/** Stopped instances may first wait for their connections. */
const stopMs = 90_000;
/** Waiting for jobs can use up the deadline, and the host must still report what the moves have stopped. */
const afterMovesMs = 10_000;
/** A change of the drained hosts starts a round, at most 1 s after the last one. */
const roundMs = 2_000;

export async function drain(session: Session, node: string, options: DrainOptions): Promise<number> {
  const apps = await allApps(session.cluster);
  const host = await change(session.cluster, { node, reason: options.reason });
  return inSteps(interruptedText(host), () => empty(session, host, apps, options));
}

async function empty(session: Session, host: string, apps: readonly AppView[], options: DrainOptions): Promise<number> {
  const { cluster, print } = session;
  const hasIngress = await moveAddresses(session, host, options.deadline);
  const before = await overviewOf(cluster);
  const stall = stallText(host, before, apps);
  if (stall !== null) throw new PartlyDone(stall);
  let left = await followMoves(session, host, apps, options);
  const stopped = options.stopRest ? (left ?? []).filter(({ app }) => app !== null).map(({ name }) => name) : [];
  if (stopped.length > 0) {
    await sendAction(cluster, 'hosts', { action: 'stop-rest', host });
    left = await poll(
      clockOf(cluster),
      stopMs,
      async () => workOf(cluster, host, await allApps(cluster)),
      (work) => !work?.some(({ app }) => app !== null),
    );
  }
  if (left === null) {
    process.stderr.write(
      `${host} does not answer, so its containers are unknown. Repeat this command when its agent runs.\n`,
    );
    return exits.partly;
  }
  const visitors = hasIngress ? await awaitVisitors(session, host, options.deadline) : [];
  const copies = options.keepVolumes ? [] : await awaitStandbys(session, host, apps, options.deadline);
  if (copies.length > 0) print({ host, empty: false, copies }, ...copies);
  if (left.length + visitors.length > 0) return reportRest(session, host, left, visitors, options);
  if (copies.length > 0) return exits.partly;
  // The host is empty, even if this last request fails.
  const after = await overviewOf(cluster).catch(() => before);
  for (const text of majorityWarnings(after, host)) process.stderr.write(plainText([`warning: ${text}`]));
  const prefix = stopped.length === 0 ? '' : `${stopped.join(', ')} ${stopped.length === 1 ? 'has' : 'have'} stopped. `;
  print(
    { host, empty: true, stopped },
    apps.length === 0
      ? `No container is left on it. Back to work: stellwerk hosts undrain ${host}`
      : `${prefix}${host} is empty: patch it, restart it. Back to work:  stellwerk hosts undrain ${host}`,
  );
  return exits.fine;
}

/** Prints each process when it has left. Returns what cannot leave, or has not left in time. */
async function followMoves(
  session: Session,
  host: string,
  before: readonly AppView[],
  { deadline, stopRest, keepVolumes }: DrainOptions,
): Promise<readonly Work[] | null> {
  const { cluster, print } = session;
  const clock = clockOf(session.cluster);
  const startMs = clock.nowMs();
  const found = await workOf(cluster, host, before);
  const first = found ?? [];
  const { hasMoved, awaitedMs } = await moveVolumes(
    session,
    host,
    found === null || keepVolumes ? [] : before,
    deadline,
  );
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

function reportRest(
  { print }: Session,
  host: string,
  left: readonly Work[],
  visitors: readonly Way[],
  { stopRest }: DrainOptions,
): number {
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
  if (others.length > 0)
    process.stderr.write(`${others.length} containers are still there: ${others.map(labelOf).join(', ')}\n`);
  return exits.partly;
}

export async function undrain({ cluster, print }: Session, node: string, { deadline }: WaitOptions): Promise<number> {
  const before = processesOf(await allApps(cluster));
  const host = await change(cluster, { node, undo: true });
  if (before.size === 0) {
    print({ host, started: [] }, `${host} gets work again.`);
    return exits.fine;
  }
  await clockOf(cluster).sleep(roundMs);
  const apps = await poll(
    clockOf(cluster),
    deadline,
    () => allApps(cluster),
    (now) => ![...processesOf(now).values()].some((each) => isComingTo(host, each)),
  );
  const started = [...processesOf(apps)]
    .filter(([name, now]) => gainedHosts(before.get(name), now).includes(host))
    .map(([name]) => name);
  const missing = apps.flatMap(({ name, processes }) =>
    processes
      .filter((each) => isMissingOn(host, each))
      .flatMap((each) => [`${name}/${each.name} is not ready there.`, ...shortfallLines(name, each, null)]),
  );
  print({ host, started }, undrainedText(host, started), ...movesFrom(host, apps), ...missing);
  return missing.length === 0 ? exits.fine : exits.partly;
}

async function change(cluster: Cluster, body: object): Promise<string> {
  const { node, untold } = accepted(await cluster.post('/v1/drain', body)) as {
    readonly node: string;
    readonly untold: readonly string[];
  };
  if (untold.length > 0) process.stderr.write(`Not told yet: ${untold.join(', ')}. They learn it when they return.\n`);
  return node;
}

/** Null: the node does not report. */
async function workOf(cluster: Cluster, host: string, apps: readonly AppView[]): Promise<readonly Work[] | null> {
  // A busy host may miss one request.
  const node = await poll(
    clockOf(cluster),
    5_000,
    async () => (await overviewOf(cluster)).nodes.find(({ hostname }) => hostname === host),
    (found) => found?.liveness !== 'alive' || (found.reachable && found.treeRunning !== null),
  );
  return reportedWork(host, node, apps);
}
