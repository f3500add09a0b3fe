// Observes and signals the running nginx. The template writes its configuration, and lithos starts it.
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { shortRequest } from '../../http/short-request.ts';
import { startTimeOf } from '../../lithos/instance/process-identity.ts';
import type { ContainerStatus, TreeStatus } from '../../lithos/tree/status.ts';
import type { HostSettings } from '../model/host-settings.ts';
import { routerPath, routerSandbox } from './layout.ts';

export interface NginxControl {
  /** The version of the sites with which nginx answers; null if it does not answer. */
  version(): Promise<string | null>;
  /** Reloads nginx if its configuration has changed and the last reload was long enough ago. */
  reloadIfDue(): Promise<void>;
  reopenLogs(): Promise<void>;
}

export interface ControlOptions {
  readonly treeStatus: () => Promise<TreeStatus>;
  /** The least time between two reloads. Each one closes idle connections and leaves old workers behind for a while. */
  readonly reloadPauseMs?: number;
}

/** After a reload, the old workers accept connections for another 100 ms. */
const overlapMs = 150;

export function nginxControl(
  settings: HostSettings,
  port: number,
  { treeStatus, reloadPauseMs = 10_000 }: ControlOptions,
): NginxControl {
  const wanted = routerPath(settings, 'nginx.conf');
  const loaded = routerPath(settings, 'loaded.conf');
  let master: ContainerStatus | undefined;
  let reloadedAtMs = Number.NEGATIVE_INFINITY;
  let compared = '';
  /** Loaded, but not yet written to loaded.conf. A full disk must not cause one reload after another. */
  let unrecorded: Buffer | null = null;
  let lastVersion: string | null = null;

  function livingPid(): number | null {
    return master?.pid != null && startTimeOf(master.pid) === master.startTime ? master.pid : null;
  }

  async function signal(name: NodeJS.Signals): Promise<boolean> {
    if (livingPid() === null) master = (await treeStatus()).containers.find(({ sandbox }) => sandbox === routerSandbox);
    const pid = livingPid();
    return pid !== null && process.kill(pid, name);
  }

  function record(): void {
    if (unrecorded !== null) writeFileSync(loaded, unrecorded);
    unrecorded = null;
  }

  return {
    async version() {
      const url = `http://127.0.0.1:${port}/.well-known/stellwerk/ready`;
      const answer = await shortRequest(url, { timeoutMs: 2_000 }).catch(() => null);
      const version = answer?.headers['stellwerk-router']?.toString() ?? null;
      if (lastVersion !== null && version !== null && version !== lastVersion) await sleep(overlapMs);
      lastVersion = version;
      return version;
    },
    async reloadIfDue() {
      record();
      if (performance.now() - reloadedAtMs < reloadPauseMs) return;
      const stamps = [wanted, loaded].map((path) => statSync(path, { throwIfNoEntry: false })?.ctimeMs).join();
      if (stamps === compared || !existsSync(wanted)) return;
      const text = readFileSync(wanted);
      if (existsSync(loaded) && text.equals(readFileSync(loaded))) compared = stamps;
      else if (await signal('SIGHUP')) {
        reloadedAtMs = performance.now();
        unrecorded = text;
        record();
      }
    },
    reopenLogs: async () => void (await signal('SIGUSR1')),
  };
}
