// Observes and signals the running nginx. The template writes its configuration, and lithos starts it.
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { shortRequest } from '../../http/short-request.ts';
import type { HostSettings, RouterSettings } from '../model/host-settings.ts';
import { whileClosing } from './closing.ts';
import { routerPath } from './layout.ts';
import { featureReader, type NginxFeatures } from './nginx.ts';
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
  /** The least time between two reloads. Each one closes idle connections and leaves old workers behind for a while. */
  readonly reloadPauseMs?: number;
}

/** After a reload, the old workers accept connections for another 100 ms. */
const overlapMs = 150;

export function nginxControl(
  settings: HostSettings,
  router: RouterSettings,
  { reloadPauseMs = 10_000, ...options }: ControlOptions,
): NginxControl {
  const wanted = routerPath(settings, 'nginx.conf');
  const loaded = routerPath(settings, 'loaded.conf');
  const upgrade = upgrader(settings, router.nginx, options);
  const installed = featureReader(router.nginx);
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

  return {
    features: () => ({ ...installed(), processes: upgrade.processes() }),
    followProgram: upgrade.follow,
    problem: upgrade.problem,
    async version() {
      const url = `http://127.0.0.1:${router.http}/.well-known/stellwerk/ready`;
      const answer = await shortRequest(url, { timeoutMs: 2_000 }).catch(() => null);
      const version = answer?.headers['stellwerk-router']?.toString() ?? null;
      if (lastVersion !== null && version !== null && version !== lastVersion) await sleep(overlapMs);
      lastVersion = version;
      return version;
    },
    async reloadIfDue() {
      record();
      if (upgrade.isChanging() || performance.now() - reloadedAtMs < reloadPauseMs) return;
      const stamps = [wanted, loaded].map((path) => statSync(path, { throwIfNoEntry: false })?.ctimeMs).join();
      if (stamps === compared || !existsSync(wanted)) return;
      if (existsSync(loaded) && readFileSync(wanted).equals(readFileSync(loaded))) compared = stamps;
      else await whileClosing(settings, reload);
    },
    reopenLogs: async () => void (await upgrade.signal('SIGUSR1', 'all')),
  };
}
