// Decides which tasks a cluster has, who does them, and when.

import { mayRun } from '../../apps/model/presence.ts';
import {
  type AppState,
  type AppsState,
  appsOf,
  heldSpecOf,
  identityOf,
  isExcludedFromBackups,
  usedVolumes,
  volumesOf,
} from '../../apps/model/state.ts';
import { hashJson } from '../../base/canonical-json.ts';
import { leftOf } from './ancestry.ts';
import { stateSubject } from './catalog.ts';
import { baseDueMs, logViewOf } from './log/state.ts';
import type { RequestKind, TaskView } from './model/api.ts';
import type { Result, Shared } from './records.ts';
import type { SetRules } from './sets.ts';

export interface Task extends TaskView {
  /** `APP/VOLUME`, `state`, `verify` or `prune`. */
  readonly name: string;
  readonly kind: RequestKind;
  readonly isDue: boolean;
  /** The identity that the holder's folder must have. */
  readonly volume?: { readonly id: string; readonly generation: number; readonly hostId: string | undefined };
  /** The volume is removed when its stage expires. */
  readonly expires?: true;
  /** The release wants the log of its database kept. */
  readonly keepsLog?: true;
  /** The fields of the next result. */
  readonly stamp: Pick<Result, 'series' | 'request' | 'version'>;
}

const minuteMs = 60_000;
const dayMs = 86_400_000;
const verifyEveryMs = 7 * dayMs;
const pruneEveryMs = dayMs;
const retryMs = { failed: 5 * minuteMs, waiting: 10_000 };
/** A series of deployments causes one backup of the state in this time. */
const changeMs = minuteMs;
/** A task is overdue after half a further period, but gets at least this long. */
const minGraceMs = 15 * minuteMs;

/** The volumes of the releases that serve, or that `distrust` has stopped. */
export function volumesOfCluster(
  state: AppsState | null,
): readonly { readonly app: AppState; readonly name: string; readonly isExcluded: boolean }[] {
  return appsOf(state).flatMap((app) => {
    const spec = heldSpecOf(app);
    return (spec === undefined ? [] : usedVolumes(spec))
      .filter((name) => app.volumes[name] !== undefined)
      .map((name) => ({ app, name, isExcluded: isExcludedFromBackups(app, name) }));
  });
}

/** Without a serving release, nothing tells which volumes belong together, so each gets its newest backup. */
export function setRulesOf(app: AppState | undefined, everyMs: number): SetRules {
  if (app === undefined) return { everyMs };
  if (app.release === undefined) return { everyMs: 0 };
  const used = volumesOfCluster({ apps: { [app.name]: app }, hosts: {}, serial: 0 }).map(({ name }) => name);
  const unused = Object.keys(app.volumes).filter((name) => !used.includes(name));
  return { everyMs, unused: unused.map((name) => `${app.name}/${name}`) };
}

/** Identifies the run to which a backup belongs that begins now. */
export function runOf({ policy, requests }: Shared, nowMs: number): string {
  return `${Math.floor(nowMs / policy.everyMs)} ${requests.backup ?? ''}`.trim();
}

/** Empty while backups are off, and in a drill. Only the host that performs a task knows whether its disk has room. */
export function planTasks(
  shared: Shared,
  state: AppsState | null,
  nowMs: number,
  hasRoom = (): boolean => false,
): readonly Task[] {
  const { target, policy, requests, results } = shared;
  if (target?.sealed == null || shared.drill !== undefined) return [];

  const task = (
    name: string,
    kind: RequestKind,
    everyMs: number,
    { sinceMs = 0, version: own, ...more }: Partial<Task> & { readonly sinceMs?: number; readonly version?: string },
  ): Task => {
    const series = `${target.cluster} ${more.volume?.id ?? ''}`.trim();
    const result = results.get(name)?.series === series ? results.get(name) : undefined;
    const { last = null, failure = null } = result ?? {};
    const request = requests[kind];
    const left = leftOf(shared.ancestries, name, more.volume?.id).flatMap(([, all]) => all);
    // A recovery learns of a reset, and of the decision about it, only from the next receipt.
    const version = left.length === 0 ? own : [own, ...left.map(({ id }) => id)].join(' ');
    const isRequested = request !== undefined && request !== result?.request;
    const record = more.keepsLog && shared.logs?.get(name);
    const log = record?.series === series && record.generation === more.volume?.generation ? record : undefined;
    const usualMs = nextRunMs(result, { everyMs, isRequested, isChanged: version !== result?.version, nowMs, hasRoom });
    const nextMs = failure === null ? Math.min(usualMs, baseDueMs(log, last)) : usualMs;
    const waitedMs = nowMs - (last?.atMs ?? Math.max(target.sinceMs, sinceMs));
    return {
      ...{ name, kind, host: null, obstacle: null, last, failure, isRequested, nextMs, ...more },
      ...(left.length > 0 && { left }),
      ...(log && { log: logViewOf(log) }),
      isDue: nextMs <= nowMs && more.obstacle == null,
      isOverdue: waitedMs > everyMs + Math.max(everyMs / 2, minGraceMs),
      stamp: { series, ...(request !== undefined && { request }), ...(version !== undefined && { version }) },
    };
  };

  const volumes = volumesOfCluster(state).flatMap(({ app, name, isExcluded }) => {
    if (isExcluded) return [];
    const identity = identityOf(app, name);
    const isFilling = Object.values(app.instances).some(
      (each) => each.of !== undefined && each.release !== app.release && volumesOf(app, each).includes(name),
    );
    const obstacle =
      (identity?.away &&
        (mayRun(state?.hosts[identity.host]) ? 'the agent of its host is down' : 'its host is lost')) ||
      (identity?.lost && 'the volume is lost') ||
      (isFilling && 'an upgrade is filling the volume') ||
      (identity === undefined || identity.claim !== undefined ? 'its host has not confirmed the volume yet' : null);
    return task(`${app.name}/${name}`, 'backup', policy.everyMs, {
      host: app.volumes[name] ?? null,
      obstacle,
      ...(app.expiry && { expires: true }),
      ...(heldSpecOf(app)?.storage?.[name]?.log && { keepsLog: true }),
      // The last backup of this site lacks what the other one has written since.
      ...(app.standby && { version: `epoch ${app.standby.epoch}` }),
      ...(identity && {
        sinceMs: identity.since,
        volume: { id: identity.id, generation: identity.generation, hostId: identity.host_id },
      }),
    });
  });
  // A volume is of little use without the release that belongs to it.
  const version = hashJson(
    appsOf(state)
      .map(({ name, release, standby }) => `${name} ${release}${standby ? ` ${standby.role} ${standby.epoch}` : ''}`)
      .sort(),
  );
  const ofState = task(stateSubject, 'backup', policy.everyMs, { version });
  const backups = [...volumes, ofState];
  // Pruning locks the repository, and the first test is to cover all first backups.
  const isBusy = backups.some(({ isDue, isOverdue, failure }) => isDue && !isOverdue && failure === null);
  const obstacle = ofState.last === null ? 'there is no backup yet' : null;
  const upkeep = [
    task('verify', 'verify', verifyEveryMs, { obstacle }),
    ...(target.isAppendOnly ? [] : [task('prune', 'prune', pruneEveryMs, { obstacle })]),
  ];
  return [...backups, ...upkeep.map((each) => ({ ...each, isDue: each.isDue && !isBusy }))];
}

/** Periods begin at multiples of their length, so that the backups of all hosts are from about the same time. */
function nextRunMs(
  result: Result | undefined,
  of: {
    readonly everyMs: number;
    readonly isRequested: boolean;
    readonly isChanged: boolean;
    readonly nowMs: number;
    readonly hasRoom: () => boolean;
  },
): number {
  const { everyMs, isRequested, isChanged, nowMs, hasRoom } = of;
  const { last, failure } = result ?? {};
  // A result from the future was written with a wrong clock.
  if (((failure ?? last)?.atMs ?? 0) > nowMs + minGraceMs) return nowMs;
  if (failure?.isWaiting) return failure.atMs + retryMs.waiting;
  if (isRequested) return nowMs;
  if (failure?.hasStopped) return failure.atMs + everyMs;
  if (failure?.lackedRoom && hasRoom()) return failure.atMs + retryMs.waiting;
  if (failure !== undefined) return failure.atMs + Math.min(retryMs.failed, everyMs);
  if (last === undefined) return nowMs;
  if (Object.values(last.databases ?? {}).some(({ repeats }) => repeats)) return last.atMs + retryMs.failed;
  const periodicMs = (Math.floor(last.atMs / everyMs) + 1) * everyMs;
  return isChanged ? Math.min(periodicMs, last.atMs + changeMs) : periodicMs;
}

export function isTaskOf(
  { host, volume }: Task,
  self: { readonly id: string; readonly hostname: string; readonly isLeader: boolean },
): boolean {
  if (host === null) return self.isLeader;
  return volume?.hostId === undefined ? host === self.hostname : volume.hostId === self.id;
}
