import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

const sampleMs = 500;
const busyShare = 0.25;

/** Call it between benchmarks. The load average would not do, because it includes the benchmark that has just ended. */
export async function isMachineBusy(): Promise<boolean> {
  const before = { idleMs: idleMs(), atMs: performance.now() };
  await sleep(sampleMs);
  return 1 - (idleMs() - before.idleMs) / (performance.now() - before.atMs) > busyShare;
}

/** The mean of all cores. */
function idleMs(): number {
  const cores = cpus();
  return cores.reduce((sum, { times }) => sum + times.idle, 0) / cores.length;
}

/** The sum of all cores since the boot. */
export function busyMs(): number {
  return cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
}
