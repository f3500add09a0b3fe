import type { MasterConfig } from '../config/master-config.ts';
import type { State } from '../supervise/state.ts';
import { instanceLogOf, sharedLogOf } from './instance-log.ts';
import { limitLog, removeOldLogs } from './limit-logs.ts';

/** The interval between checks for logs of instances that no longer exist. */
const oldLogsMs = 60_000;

/**
 * Returns a function that applies the limits of the master config to all logs. Knots limit the output that they write.
 * Those of version 0.1.0 do not, and none limits its own messages.
 */
export function logLimiter(master: MasterConfig, reopenLogs: () => void): (state: State) => void {
  const { logLimit, instanceLogLimit, stdioLogDir } = master;
  let oldLogsAtMs = 0;
  return (state) => {
    const instances = [...state.instances.values()];
    for (const sandbox of new Set(instances.map((each) => each.sandbox))) {
      limitLog(sharedLogOf(stdioLogDir, sandbox), logLimit);
    }
    const messages = new Set([master.logFile, ...instances.flatMap((each) => each.desired?.logFile ?? [])]);
    if ([...messages].filter((path) => limitLog(path, logLimit)).length > 0) reopenLogs();
    // A knot applies one limit to all its files, and here that limit is unset.
    if (logLimit.bytes === null) {
      for (const { name } of instances) limitLog(instanceLogOf(stdioLogDir, name) ?? '', instanceLogLimit);
    }
    if (performance.now() < oldLogsAtMs) return;
    oldLogsAtMs = performance.now() + oldLogsMs;
    removeOldLogs(stdioLogDir, (name) => state.instances.has(name), instanceLogLimit);
  };
}
