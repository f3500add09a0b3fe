// Changes to the nginx program that the distribution has installed. upgrade-step.ts has the decisions.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { parseJson } from '../../base/json.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { parse } from '../../base/schema.ts';
import { startTimeOf } from '../../lithos/instance/process-identity.ts';
import type { ContainerStatus, TreeStatus } from '../../lithos/tree/status.ts';
import type { HostSettings } from '../model/host-settings.ts';
import { routerSandbox } from '../model/names.ts';
import { beginClosing, endClosing } from './calm.ts';
import { routerPath } from './layout.ts';
import { workerWatch } from './lost-workers.ts';
import { currentWorkersOf, hasManyOldWorkers, replacedFilesOf, stampOf, workersOf } from './masters.ts';
import { nginxProblem } from './nginx.ts';
import { rosterSchema } from './stored.ts';
import { firstRoster, type Master, processesOf, type Roster, step, upgradeFrom } from './upgrade-step.ts';

export interface UpgradeOptions {
  readonly treeStatus: () => Promise<TreeStatus>;
  /** Called when the sandbox needs other processes. */
  readonly rerender: () => void;
}

export interface Upgrader {
  /** The names for the process config. */
  processes(): readonly string[];
  /** Takes the next step, if one is due. */
  follow(): Promise<void>;
  /** True while the configuration may be meant for another program than the one that serves. */
  isChanging(): boolean;
  hasManyOldWorkers(): boolean;
  /** Those of the serving master that no reload has retired. */
  currentWorkers(): readonly number[];
  /** How often a worker has ended without a reload. */
  lostWorkers(): number;
  /** Returns whether the serving master has received the signal. */
  signal(name: NodeJS.Signals, whom: 'serving' | 'all'): Promise<boolean>;
  problem(): string | null;
}

/** At rest, a look reads a few files of /proc. */
const restMs = 5_000;

export function upgrader(settings: HostSettings, program: string, { treeStatus, rerender }: UpgradeOptions): Upgrader {
  const rosterFile = routerPath(settings, 'processes.json');
  const loadedFile = routerPath(settings, 'loaded.conf');
  let state = upgradeFrom(readRoster(rosterFile), performance.now());
  const workers = workerWatch();
  let containers: readonly ContainerStatus[] = [];
  let lookedAtMs = Number.NEGATIVE_INFINITY;
  /** What the serving nginx has loaded. Each container overwrites the file when it starts. */
  let loaded: Buffer | null = state.phase === 'starting' ? Buffer.of() : null;

  function servingPid(): number | null {
    const { serving, starting, retiring } = state.roster;
    // An operator's template may use another name.
    const others = containers.filter(({ process }) => process !== starting && !retiring.includes(process));
    return livingPid(others.find(({ process }) => process === serving) ?? others[0]);
  }

  function isAtRest(): boolean {
    return ['current', 'failed'].includes(state.phase) && state.roster.retiring.length === 0 && loaded === null;
  }

  async function findContainers(): Promise<void> {
    if (state.phase === 'current' && isAtRest() && containers.length === 1 && servingPid() !== null) return;
    containers = (await treeStatus()).containers.filter(({ sandbox }) => sandbox === routerSandbox);
  }

  function send(name: NodeJS.Signals, processes: readonly string[]): void {
    for (const container of containers) {
      const pid = processes.includes(container.process) ? livingPid(container) : null;
      if (pid !== null) process.kill(pid, name);
    }
  }

  async function follow(): Promise<void> {
    if (isAtRest() && performance.now() - lookedAtMs < restMs) return;
    lookedAtMs = performance.now();
    await findContainers();
    const pid = servingPid();
    if (workers.look(pid, pid === null ? [] : currentWorkersOf(pid))) rerender();
    const replaced = pid === null ? [] : replacedFilesOf(pid);
    const stamp = replaced.length === 0 ? null : stampOf([program, ...replaced]);
    const masters = new Map(containers.map((container) => [container.process, masterOf(container)]));
    const seen = { stamp, masters, obstacle: null };
    let next = step(state, seen, performance.now());
    // The test of the program starts a process, so it waits until it matters.
    if (next.roster.starting !== null && state.roster.starting === null) {
      next = step(state, { ...seen, obstacle: nginxProblem(program) }, performance.now());
      loaded ??= existsSync(loadedFile) ? readFileSync(loadedFile) : Buffer.of();
    }
    const before = state;
    const isChanged = !isDeepStrictEqual(before.roster, next.roster);
    if (isChanged) replaceFile(rosterFile, `${JSON.stringify(next.roster)}\n`, { mode: 0o600, durable: true });
    state = next;
    if (isChanged) rerender();
    // The workers of this master end as after a reload. The master stays, so the tree does not start it again.
    send('SIGWINCH', state.roster.retiring);
    if (state.phase === 'closing') beginClosing(settings);
    else if (before.phase !== 'closing') endClosing(settings);
    const isRestarting = [...masters.values()].some(({ failure, workers }) => failure !== null && workers.length === 0);
    if (loaded === null || state.roster.starting !== null || (state.phase === 'failed' && isRestarting)) return;
    if (state.roster.serving === before.roster.serving) writeFileSync(loadedFile, loaded);
    loaded = null;
  }

  return {
    processes: () => processesOf(state.roster),
    follow,
    isChanging: () => state.phase === 'settling' || loaded !== null,
    hasManyOldWorkers() {
      const pid = servingPid();
      return pid !== null && hasManyOldWorkers(pid);
    },
    currentWorkers() {
      const pid = servingPid();
      return pid === null ? [] : currentWorkersOf(pid);
    },
    lostWorkers: workers.losses,
    async signal(name, whom) {
      await findContainers();
      if (whom === 'all') send(name, state.roster.retiring);
      const pid = servingPid();
      if (name === 'SIGHUP' && pid !== null) workers.expectReload(pid, currentWorkersOf(pid));
      return pid !== null && process.kill(pid, name);
    },
    problem() {
      if (state.failure === null) return null;
      const see = `See "stellwerk logs ${routerSandbox}".`;
      return `nginx was upgraded, but the router still runs the old program, because the new one does not work: ${state.failure.reason}. ${see}`;
    },
  };
}

function livingPid(container: ContainerStatus | undefined): number | null {
  return container?.pid != null && startTimeOf(container.pid) === container.startTime ? container.pid : null;
}

function masterOf(container: ContainerStatus): Master {
  const pid = livingPid(container);
  const { lastEnd, lastOutput } = container;
  const workers = pid === null ? [] : workersOf(pid);
  if (lastEnd !== null) return { workers, failure: lastEnd.failure?.message ?? lastOutput?.at(-1) ?? 'it has ended' };
  // Without this, a program that always looks replaced would be started again and again.
  const isOutdated = pid !== null && workers.length > 0 && replacedFilesOf(pid).length > 0;
  return { workers, failure: isOutdated ? 'its files were replaced again' : null };
}

function readRoster(file: string): Roster {
  try {
    return parse(rosterSchema, parseJson(readFileSync(file, 'utf8')));
  } catch {
    return firstRoster;
  }
}
