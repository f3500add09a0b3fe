// Observes and signals the running nginx. The template writes its configuration, and lithos starts it.

import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { shortRequest } from '../../http/short-request.ts';
import type { HostSettings, RouterSettings } from '../model/host-settings.ts';
import { connectionCloser } from './closing.ts';
import { routerPath } from './layout.ts';
import { featureReader, type NginxFeatures } from './nginx.ts';
import { readinessPath, routerHeader } from './readiness.ts';
import { type UpgradeOptions, type Upgrader, upgrader } from './upgrade.ts';

export interface NginxControl extends Pick<Upgrader, 'problem'> {
  /** Of the program that is installed now. */
  features(): NginxFeatures;
  /** Changes to a new program, step by step. */
  followProgram(): Promise<void>;
  /** The version of the sites with which nginx answers; null if it does not answer. */
  version(): Promise<string | null>;
  /** Reloads nginx if its configuration has changed and the last reload was long enough ago. */
  reloadIfDue(): Promise<void>;
  reopenLogs(): Promise<void>;
}

export interface ControlOptions extends UpgradeOptions {
  /** The least time between two reloads while long connections keep old workers alive, each with its memory. */
  readonly reloadPauseMs?: number;
}

/** After a reload, the old workers accept connections for another 100 ms. */
const overlapMs = 150;
/** By then, the workers of the last configuration show that they are old. */
const shortestPauseMs = 500;
const featuresMs = 5_000;

export function nginxControl(
  settings: HostSettings,
  router: RouterSettings,
  { reloadPauseMs = 10_000, ...options }: ControlOptions,
): NginxControl {
  const wanted = routerPath(settings, 'nginx.conf');
  const loaded = routerPath(settings, 'loaded.conf');
  const upgrade = upgrader(settings, router.nginx, options);
  const installed = featureReader(router.nginx);
  const closing = connectionCloser(settings, upgrade.currentWorkers);
  let rendered: ReturnType<typeof installed> | null = null;
  let featuresAtMs = 0;
  let reloadedAtMs = Number.NEGATIVE_INFINITY;
  let compared = '';
  /** Loaded, but not yet written to loaded.conf. A full disk must not cause one reload after another. */
  let unrecorded: Buffer | null = null;
  let lastVersion: string | null = null;

  function record(): void {
    if (unrecorded !== null) writeFileSync(loaded, unrecorded);
    unrecorded = null;
  }

  async function reload(): Promise<void> {
    const text = readFileSync(wanted);
    if (!(await upgrade.signal('SIGHUP', 'serving'))) return;
    reloadedAtMs = performance.now();
    unrecorded = text;
    record();
  }

  /** An nginx that does not run may need a configuration for its new version. */
  function followFeatures(): void {
    if (rendered === null || performance.now() < featuresAtMs) return;
    featuresAtMs = performance.now() + featuresMs;
    if (rendered !== installed()) options.rerender();
  }

  function isTooEarly(): boolean {
    const sinceMs = performance.now() - reloadedAtMs;
    return sinceMs < reloadPauseMs && (sinceMs < shortestPauseMs || upgrade.hasManyOldWorkers());
  }

  return {
    features() {
      rendered = installed();
      return { ...rendered, processes: upgrade.processes(), lost_workers: upgrade.lostWorkers() };
    },
    async followProgram() {
      followFeatures();
      // Both use the file that makes answers end their connections.
      if (!closing.isActive()) await upgrade.follow();
    },
    problem: upgrade.problem,
    async version() {
      const url = `http://127.0.0.1:${router.http}${readinessPath}`;
      const answer = await shortRequest(url, { timeoutMs: 2_000 }).catch(() => null);
      const version = answer?.headers[routerHeader]?.toString() ?? null;
      if (lastVersion !== null && version !== null && version !== lastVersion) await sleep(overlapMs);
      lastVersion = version;
      return version;
    },
    async reloadIfDue() {
      record();
      if (upgrade.isChanging() || closing.isActive()) return;
      const stamps = [wanted, loaded].map((path) => statSync(path, { throwIfNoEntry: false })?.ctimeMs).join();
      if (stamps === compared || !existsSync(wanted)) return;
      if (existsSync(loaded) && readFileSync(wanted).equals(readFileSync(loaded))) compared = stamps;
      else if (!isTooEarly()) await closing.around(reload);
    },
    reopenLogs: async () => void (await upgrade.signal('SIGUSR1', 'all')),
  };
}
