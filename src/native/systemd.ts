/**
 * Reports the state of a service to systemd: sd_notify(3), sd_watchdog_enabled(3). Loads libsystemd at run time,
 * because it may be missing, and only if NOTIFY_SOCKET is set.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { packageRoot } from './load.ts';

export interface ServiceManager {
  /** The service is ready. systemctl shows `status`. */
  ready(status: string): void;
  /** Reports that the service is alive. Must be called more often than the unit's WatchdogSec. */
  alive(): void;
  /** The configuration is being reloaded; `ready` must follow. */
  reloading(status: string): void;
  stopping(status: string): void;
  /** The stop that is under way may take this long from now, even if the unit's TimeoutStopSec is shorter. */
  needsTime(ms: number): void;
}

type SdNotify = (unsetEnvironment: number, state: string) => number;

const nobody: ServiceManager = { ready() {}, alive() {}, reloading() {}, stopping() {}, needsTime() {} };
/** The interface that every libsystemd has: sd_notify has been in version 0 since systemd 209. */
const library = 'libsystemd.so.0';
/** With a watchdog shorter than this many scans, one missed scan would end the agent. */
const scansPerWatchdog = 3;

/**
 * Reports to the service manager that started this process, if there is one. If it cannot be reached, logs that,
 * because a unit with Type=notify would wait in vain.
 */
export function serviceManager(
  env: Readonly<Record<string, string | undefined>>,
  intervalMs: number,
  log: (line: string) => void,
): ServiceManager {
  if (env.NOTIFY_SOCKET === undefined || env.NOTIFY_SOCKET === '') return nobody;
  let sdNotify: SdNotify;
  try {
    sdNotify = load();
  } catch (error) {
    const [reason] = (error as Error).message.split('\n');
    log(
      `NOTIFY_SOCKET is set, but libsystemd cannot be called, so systemd will not learn that this service is up ` +
        `(${reason}); use Type=simple without WatchdogSec`,
    );
    return nobody;
  }
  let failed = false;
  const tell = (...lines: readonly string[]): void => {
    const result = sdNotify(0, lines.join('\n'));
    if (result < 0 && !failed) log(`systemd cannot be told: errno ${-result} for ${env.NOTIFY_SOCKET}`);
    failed = result < 0;
  };
  return {
    ready(status) {
      tell('READY=1', `STATUS=${oneLine(status)}`, ...longerWatchdog(env, intervalMs));
    },
    alive: () => tell('WATCHDOG=1'),
    reloading: (status) => tell('RELOADING=1', `MONOTONIC_USEC=${monotonicUs()}`, `STATUS=${oneLine(status)}`),
    stopping: (status) => tell('STOPPING=1', `STATUS=${oneLine(status)}`),
    needsTime: (ms) => tell(`EXTEND_TIMEOUT_USEC=${Math.round(ms * 1000)}`),
  };
}

/**
 * Extends the unit's watchdog if it is too short for this interval. Otherwise a slow scan would look like a blocked
 * process.
 */
function longerWatchdog(env: Readonly<Record<string, string | undefined>>, intervalMs: number): readonly string[] {
  const given = Number(env.WATCHDOG_USEC);
  const needed = scansPerWatchdog * intervalMs * 1000;
  return Number.isFinite(given) && given > 0 && given < needed ? [`WATCHDOG_USEC=${needed}`] : [];
}

function load(): SdNotify {
  const ffi = createRequire(import.meta.url)(join(packageRoot(), 'dist', 'ffi.cjs')) as {
    Library(name: string, functions: object): { readonly sd_notify: SdNotify };
  };
  return ffi.Library(library, { sd_notify: ['int', ['int', 'string']] }).sd_notify;
}

/** CLOCK_MONOTONIC, which libuv uses on Linux. */
function monotonicUs(): bigint {
  return process.hrtime.bigint() / 1000n;
}
/** A line feed would start another assignment. */
function oneLine(text: string): string {
  return text.replaceAll('\n', ' ');
}
