// Takes the timed snapshots, of all volumes of an app together.
import { existsSync } from 'node:fs';
import { groupBy } from '../../../base/group-by.ts';
import { awaitsSeed } from '../../../lithos/volumes/seed.ts';
import { lastSetMs, leadOf } from '../model/sets.ts';
import { appOf, type Context } from './context.ts';
import { completePlan } from './live.ts';
import { lastOf, unchangedOf } from './take.ts';
import { takeSet } from './take-set.ts';

const everyMs = 60_000;

/** `live` are the volumes that can have snapshots. Returns the errors by volume. */
export async function takeTimed(context: Context, live: readonly string[]): Promise<ReadonlyMap<string, unknown>> {
  const { store, host } = context;
  const ready = live.filter((volume) => lastOf(context, volume) !== null || !awaitsSeed(context.live(volume)));
  const isOld = (atMs: number | null): boolean => atMs === null || Math.abs(host.nowMs() - atMs) >= everyMs;
  const lastsOf = (set: readonly string[]) => set.flatMap((volume) => lastOf(context, volume) ?? []);
  const due = [...groupBy(ready, appOf).values()].filter((set) => {
    const lasts = lastsOf(set);
    const atMs = lastSetMs(set.length === 1 ? lasts : set.flatMap((each) => store.snapshots(each)), set.length);
    return lasts.length < set.length || isOld(atMs);
  });
  const unchanged = await unchangedOf(context, due.flat());
  const errors = new Map<string, unknown>();
  for (const set of due) {
    if (set.every((volume) => unchanged.includes(volume)) && leadOf(lastsOf(set)) !== undefined) continue;
    // A long operation on one app must not delay the others.
    if (set.some((volume) => context.isAtWork(volume))) continue;
    const take = (volumes: readonly string[]): Promise<void> =>
      context.inTurns(volumes, async () => {
        for (const volume of volumes) await completePlan(context, volume);
        const present = volumes.filter((volume) => existsSync(context.live(volume)));
        await takeSet(context, present, { reason: 'timer' });
      });
    await take(set).catch(async (error: unknown) => {
      for (const volume of set) {
        errors.set(volume, error);
        // One volume must not cost the others their snapshots.
        if (set.length > 1 && isOld(lastOf(context, volume)?.atMs ?? null)) await take([volume]).catch(() => {});
      }
    });
  }
  return errors;
}
