// Brings the last writes to other hosts before this one is switched off.
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../base/error-text.ts';
import type { StorageContext } from '../context.ts';
import type { CopyNotes } from '../host-storage.ts';
import { awaitsCopies, awaitsHandover, copiedVolumes, limitsMs, missingCopies } from './plan.ts';

const lookMs = 200;
/** lithos kills a program at its limit, and then needs a moment to clean up. */
const stopMarginMs = 5_000;

async function waitWhile(isWaiting: (waitedMs: number) => boolean | Promise<boolean>): Promise<void> {
  for (const startMs = performance.now(); await isWaiting(performance.now() - startMs);) await sleep(lookMs);
}

export interface Shutdown {
  /** Part of the host's facts. */
  isUnderWay(): boolean;
  /** Never rejects. `needsTime` announces how long the next step may take. */
  run(needsTime: (ms: number) => void): Promise<void>;
}

/** Other containers keep serving until the agent has left the cluster. */
export function hostShutdown(context: StorageContext, copies: { notes(): CopyNotes; wake(): void }): Shutdown {
  const { state, keeper, tree, onChange, stops, warn } = context;
  const hostId = context.cluster.self.id;
  let isUnderWay = false;

  async function stopWriters(needsTime: (ms: number) => void): Promise<void> {
    const groups = copiedVolumes(state(), hostId);
    const suspensions: Readable[] = [];
    // The suspensions end with the agent. The tree must not start the programs again then.
    stops.unshift(async () => {
      if (suspensions.length > 0)
        await tree
          .client()
          .shutdown()
          .catch((error) => warn(`lithos: ${errorText(error)}`));
      for (const each of suspensions) each.destroy();
    });
    const stopped = groups.map(async ({ volumes, containers, stopMs }) => {
      suspensions.push((await keeper.suspend(volumes, { containers, by: 'shutdown' })).on('error', () => {}));
      await waitWhile(async (waitedMs) => {
        const all = (await tree.client().status()).containers;
        const isRunning = all.some(({ name, knotPid }) => containers.includes(name) && knotPid !== null);
        return isRunning && waitedMs < stopMs + stopMarginMs;
      });
    });
    needsTime(Math.max(0, ...groups.map(({ stopMs }) => stopMs)) + stopMarginMs);
    for (const [index, result] of (await Promise.allSettled(stopped)).entries()) {
      if (result.status === 'rejected')
        warn(`the users of ${groups[index]?.volumes.join(', ')} may still be writing: ${errorText(result.reason)}`);
    }
  }

  async function sendRest(): Promise<void> {
    const stoppedAtMs = Date.now();
    const missing = () => missingCopies(state(), hostId, copies.notes(), stoppedAtMs);
    await waitWhile((waitedMs) => {
      copies.wake();
      return awaitsCopies(missing(), waitedMs);
    });
    for (const { volume, target, problem } of missing())
      warn(`the copy of ${volume} on ${target} may lack the last writes: ${problem ?? 'the transfer took too long'}`);
  }

  return {
    isUnderWay: () => isUnderWay,
    async run(needsTime) {
      if (context.settings() === null) return;
      isUnderWay = true;
      onChange();
      needsTime(limitsMs.handover);
      await waitWhile((waitedMs) => awaitsHandover(state(), hostId, waitedMs));
      await stopWriters(needsTime);
      needsTime(limitsMs.copy);
      await sendRest();
    },
  };
}
