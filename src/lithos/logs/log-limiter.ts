import { existsSync } from 'node:fs';
import { diskOf } from '../../base/disk-budget.ts';
import type { LogLimit, MasterConfig } from '../config/master-config.ts';
import type { State } from '../supervise/state.ts';
import { growingFiles } from './growing-files.ts';
import { instanceLogOf, sharedLogOf } from './instance-log.ts';
import { limitLog, logSize, removeOldLogs, yieldLogs } from './limit-logs.ts';

/** The interval between checks for logs of instances that no longer exist. */
const oldLogsMs = 60_000;

/**
 * Returns a function that applies the limits of the master config to all logs. Knots limit the output that they write,
 * but not their own messages. The oldest knots, which outlive every upgrade, limit nothing.
 */
export function logLimiter(master: MasterConfig, reopenLogs: () => void): (state: State) => void {
  const { instanceLogLimit, stdioLogDir } = master;
  const growing = growingFiles(logSize);
  let known: { readonly state: State | null; readonly logs: ReadonlyMap<string, Log> } = {
    state: null,
    logs: new Map(),
  };
  let oldLogsAtMs = 0;
  return (state) => {
    if (state !== known.state) known = { state, logs: logsOf(master, state) };
    const rotated = growing([...known.logs.keys()]).flatMap((path) => {
      const log = known.logs.get(path);
      return log !== undefined && limitLog(path, log.limit) ? log : [];
    });
    if (rotated.some(({ isKeptOpen }) => isKeptOpen)) reopenLogs();
    if (performance.now() < oldLogsAtMs) return;
    oldLogsAtMs = performance.now() + oldLogsMs;
    removeOldLogs(stdioLogDir, (name) => state.instances.has(name), instanceLogLimit);
    if (existsSync(stdioLogDir)) yieldLogs(stdioLogDir, diskOf(stdioLogDir));
  };
}

interface Log {
  readonly limit: LogLimit;
  /** Its writer does not notice a rotation. */
  readonly isKeptOpen: boolean;
}

/** By path. */
function logsOf(master: MasterConfig, state: State): ReadonlyMap<string, Log> {
  const { logLimit, instanceLogLimit, stdioLogDir } = master;
  const instances = [...state.instances.values()];
  const withLimit = (paths: readonly string[], log: Log) => paths.map((path) => [path, log] as const);
  const messages = [master.logFile, ...instances.flatMap((each) => each.desired?.logFile ?? [])];
  const shared = instances.map(({ sandbox }) => sharedLogOf(stdioLogDir, sandbox));
  // A knot applies one limit to all its files, and here that limit is unset.
  const own = logLimit.bytes === null ? instances.flatMap(({ name }) => instanceLogOf(stdioLogDir, name) ?? []) : [];
  return new Map([
    ...withLimit(shared, { limit: logLimit, isKeptOpen: false }),
    ...withLimit(messages, { limit: logLimit, isKeptOpen: true }),
    ...withLimit(own, { limit: instanceLogLimit, isKeptOpen: false }),
  ]);
}
