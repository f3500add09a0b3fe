import type { AppView, ProcessView } from '../../../apps/model/api.ts';
import { continuingText } from '../../../apps/model/move-view.ts';
import { appOfSandbox, routerSandbox } from '../../../apps/model/names.ts';
import { ungrouped } from '../../../apps/model/ungrouped-problems.ts';
import { hostsWithObstacle } from '../../../base/codes.ts';
import { groupBy } from '../../../base/group-by.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { appInstanceOf } from '../../logs/name.ts';
import type { ContainerReport, Overview, OverviewNode } from '../../overview/api.ts';

/** The instances of one process of an app on a host, or one container of another sandbox. */
export interface Work {
  /** APP/PROCESS or SANDBOX/PROCESS.N */
  readonly name: string;
  readonly app: string | null;
  readonly count: number;
  /** Why waiting will not help. */
  readonly stays: string | null;
  /** A job or `stellwerk run`. Nothing starts it again after a stop. */
  readonly isRun?: true;
}

/** What a drain waits for. The router stays, because clients still connect to this host. */
export function workOn(
  host: string,
  containers: readonly Pick<ContainerReport, 'name' | 'sandbox' | 'phase'>[],
  apps: readonly AppView[],
): readonly Work[] {
  const processes = processesOf(apps);
  const names = new Set([
    ...containers
      .filter(({ sandbox, phase }) => sandbox !== routerSandbox && phase !== 'ended')
      .map(({ name }) => name),
    // These may be about to start.
    ...[...processes.values()].flatMap(({ instances }) =>
      instances.filter((each) => each.host === host && each.state === 'starting').map(({ container }) => container),
    ),
  ]);
  const groups = groupBy([...names].sort(), (name) => {
    const instance = appInstanceOf(name);
    return instance === null ? name : `${instance.sandbox}/${instance.process}`;
  });
  return [...groups].map(([key, { length }]) => {
    const name = appOfSandbox(key) ?? key;
    const process = processes.get(name);
    const app = apps.find((each) => each.name === appOfSandbox(key)?.split('/')[0]);
    return {
      name,
      app: app?.name ?? null,
      count: length,
      stays: process && app ? obstacleOf(host, process, app) : null,
      ...(app && !process && { isRun: true as const }),
    };
  });
}

/** Null: the host does not report its containers. */
export function reportedWork(
  host: string,
  node: OverviewNode | undefined,
  apps: readonly AppView[],
): readonly Work[] | null {
  // Containers outlive a tree, so an empty list from a host without one proves nothing.
  const isBlind =
    node?.treeRunning !== true &&
    [...processesOf(apps).values()].some(({ instances }) => instances.some((each) => each.host === host));
  return node === undefined || !node.reachable || isBlind ? null : workOn(host, node.containers, apps);
}

/** By APP/PROCESS. */
export function processesOf(apps: readonly AppView[]): ReadonlyMap<string, ProcessView> {
  return new Map(apps.flatMap((app) => app.processes.map((process) => [`${app.name}/${process.name}`, process])));
}

/** Whether an instance stays on the host for the data that it has written outside its volumes. */
export function hasDataOn(host: string, { instances }: ProcessView): boolean {
  return instances.some(
    (each) => each.host === host && each.hasData && each.state !== 'leaving' && each.state !== 'draining',
  );
}

function obstacleOf(host: string, process: ProcessView, { settled }: AppView): string | null {
  const { volumes, unplaced, instances } = process;
  const own = instances.filter((each) => each.host === host);
  if (own.length === 0 || own.some(({ state }) => state === 'leaving' || state === 'draining')) return null;
  const volume = volumes.find((each) => each.host === host);
  if (volume !== undefined)
    return `its volume "${volume.name}"${volume.bytes === null ? '' : ` (${formatBytes(volume.bytes)})`} is on ${host}`;
  if (own.every(({ hasData }) => hasData)) return 'it has written what looks like data outside its volumes';
  if (unplaced === null || !settled) return null;
  const reasons = Object.entries(unplaced).flatMap(([other, reason]) =>
    other === host ? [] : [`${other}: ${reason}`],
  );
  return reasons.length === 0 ? 'there is no other host' : `no other host takes it (${reasons.join('; ')})`;
}

/** The hosts that have got a ready instance. */
export function gainedHosts(before: ProcessView | undefined, now: ProcessView | undefined): readonly string[] {
  const readyOn = (process: ProcessView | undefined, host: string): number =>
    process?.instances.filter((each) => each.host === host && each.state === 'ready').length ?? 0;
  return [...new Set(now?.instances.map(({ host }) => host))]
    .filter((host) => readyOn(now, host) > readyOn(before, host))
    .sort();
}

export function labelOf({ name, count }: Work): string {
  return count === 1 ? name : `${name} ×${count}`;
}

export function workLine(work: Work): string {
  return `${labelOf(work)} ${work.stays === null ? 'has not left yet' : `stays: ${work.stays}`}`;
}

export function countOf(work: readonly Work[]): number {
  return work.reduce((sum, { count }) => sum + count, 0);
}

export function openingText(host: string, work: readonly Work[]): string {
  const ofApps = work.filter(({ app }) => app !== null);
  if (ofApps.length === 0) return `${host} gets no more work.`;
  const [instances, apps] = [countOf(ofApps), new Set(ofApps.map(({ app }) => app)).size];
  return instances === 1
    ? `${host}: 1 instance of 1 app is there`
    : `${host}: ${instances} instances of ${apps} app${apps === 1 ? '' : 's'} are there`;
}

export function restText(host: string, left: readonly Work[]): string {
  const [subject, object] = countOf(left) === 1 ? ['1 instance is', 'it'] : [`${countOf(left)} instances are`, 'them'];
  const runs = left.filter(({ isRun }) => isRun).map(({ name }) => name);
  if (runs.length === left.length) return `${subject} still there. --stop-rest stops ${object} for good.`;
  const forGood = runs.length === 0 ? '' : ` The runs of ${runs.join(' and ')} do not start again.`;
  return `${subject} still there. --stop-rest stops ${object} until ${host} is back.${forGood}`;
}

/** The scheduler moves instances by itself, but only the operation starts the moves of volumes. */
export function interruptedText(host: string): string {
  return [
    `${host} stays drained, and its instances keep leaving. No further volume moves.`,
    `Repeat the command to continue, or give ${host} work again:  stellwerk hosts undrain ${host}`,
  ].join(' ');
}

/** These last until somebody acts, so a drain would only wait for its deadline. */
const stalls = ['apps-dropped', 'schedule-lost'];

/** Why the scheduler moves none of the work on the host. Null: it may, or there is none. */
export function stallText(host: string, { problems, nodes }: Overview, apps: readonly AppView[]): string | null {
  const stall = ungrouped(problems).find(({ kind }) => stalls.includes(kind));
  const containers = nodes.find(({ hostname }) => hostname === host)?.containers ?? [];
  if (stall === undefined || workOn(host, containers, apps).length === 0) return null;
  return `${host} is drained, but its work cannot leave yet. ${stall.message}. ${stall.advice}`;
}

/** After the end of a drain: an instance is about to run on the host. */
export function isComingTo(host: string, { instances, ...process }: ProcessView): boolean {
  return (
    hostsWithObstacle(process, 'drained', 'image-pending', 'unreported').includes(host) ||
    instances.some((each) => each.host === host && each.state === 'starting')
  );
}

export function isMissingOn(host: string, process: ProcessView): boolean {
  const { ready, wanted, volumes } = process;
  return isComingTo(host, process) || (ready < wanted && volumes.some((volume) => volume.host === host));
}

/** `started` are the processes that have waited for the host. */
export function undrainedText(host: string, started: readonly string[]): string {
  return [
    `${host} takes work again.`,
    ...(started.length === 0 ? [] : [`${started.join(', ')} ${started.length === 1 ? 'runs' : 'run'} there.`]),
    'After a minute, instances without volumes may move there to spread the load.',
  ].join(' ');
}

/** Ending a drain does not cancel the moves that it has begun. */
export function movesFrom(host: string, apps: readonly AppView[]): readonly string[] {
  return apps.flatMap(({ name: app, storage }) =>
    storage
      .filter((each) => each.host === host && each.moving !== null)
      .map(({ name }) => continuingText(`${app}/${name}`, host)),
  );
}
