// Keeps the past of the logs: it fills the archive from live folders and from snapshots, and deletes what is not needed.
// The server never waits for this. What cannot be kept becomes a gap in the ranges.
import { existsSync } from 'node:fs';
import { inspectVolume, type VolumeIdentity } from '../../../../lithos/volumes/record.ts';
import type { KeptLog } from '../../model/log-api.ts';
import { appOf, type Context } from '../context.ts';
import { spaceOf } from '../pool.ts';
import { lowBytes, worthwhileBytes } from '../space.ts';
import { volumesBelow } from '../store.ts';
import { type Listing, readSegment, withLog } from './files.ts';
import {
  chainsOf,
  continues,
  firstNeeded,
  hasAll,
  historiesOf,
  historyName,
  isLogged,
  type Logged,
  rangeOf,
  type Span,
  segmentsBetween,
} from './ranges.ts';

/** That of the live folder, if the keeper is to keep its log. A new generation that starts empty must first be set up. */
export function loggedIdentity(context: Context, volume: string): VolumeIdentity | null {
  const { logOf } = context.store.notes(volume);
  const present = logOf && inspectVolume(context.live(volume));
  const isSame = present?.id === logOf?.id && present?.generation === logOf?.generation && present?.state !== 'copy';
  return logOf && isSame && existsSync(context.live(volume)) ? logOf : null;
}

/** The last snapshot of the live folder, if its log continues that snapshot. */
export function liveIdOf(context: Context, volume: string): string | null {
  const [identity, { last }] = [loggedIdentity(context, volume), context.store.notes(volume)];
  const snapshot = identity && last && context.store.find(volume, last.id);
  return snapshot && isLogged(snapshot) && snapshot.volume.generation === identity.generation ? snapshot.id : null;
}

export function chainsIn({ store, archive }: Context, volume: string): ReturnType<typeof chainsOf> {
  return chainsOf(store.snapshots(volume), (history, number) => archive.segments(appOf(volume), history).has(number));
}

export function archivedBytes({ store, archive }: Context, volume: string): number {
  const histories = [...historiesOf(store.snapshots(volume)).keys()];
  return histories.reduce((sum, history) => sum + archive.bytes(appOf(volume), history), 0);
}

export function keptLogOf(context: Context, volume: string): KeptLog | null {
  const chains = chainsIn(context, volume);
  if (chains.length === 0) return null;
  const [live, shortenedAtMs] = [liveIdOf(context, volume), context.shortened.get(volume)];
  // The list stays the same while an idle database does.
  const ranges = chains.map((chain) => rangeOf(chain, live, (chain.at(-1) as Logged).atMs));
  return { bytes: archivedBytes(context, volume), ranges, ...(shortenedAtMs !== undefined && { shortenedAtMs }) };
}

/** Returns false if the pool has no room. */
async function archiveFrom(
  context: Context,
  volume: string,
  history: string,
  listing: Listing,
  { first, end }: Span,
): Promise<boolean> {
  const { archive, host } = context;
  const numbers = [...listing.names.keys()].filter((each) => each >= first && each < end);
  for (const number of numbers.sort((a, b) => a - b)) {
    if (archive.segments(appOf(volume), history).has(number)) continue;
    const isLow = (space = spaceOf(host.root)): boolean => space.freeBytes < lowBytes(space);
    if (isLow()) await context.grow().catch(() => {});
    if (isLow()) {
      context.shortened.set(volume, host.nowMs());
      return false;
    }
    const segment = await readSegment(listing, number);
    if (segment !== null) await context.inTurn('archive', () => archive.add(appOf(volume), history, number, segment));
  }
  return true;
}

/** Archives the complete segments of the live folder. Returns false if that should be repeated. */
export async function archiveLive(context: Context, volume: string): Promise<boolean> {
  const [identity, live] = [loggedIdentity(context, volume), liveIdOf(context, volume)];
  const last = live === null ? null : context.store.find(volume, live);
  if (identity === null || last === null || !isLogged(last)) return true;
  const done = await withLog(context.live(volume), async (open) => {
    const history = historyName(identity, open.log);
    // The folder may have been replaced before it was opened.
    if (history !== historyName(last.volume, last.log) || liveIdOf(context, volume) === null) return true;
    if (loggedIdentity(context, volume)?.generation !== identity.generation) return true;
    const first = firstNeeded(historiesOf(context.store.snapshots(volume)).get(history) ?? [], context.host.nowMs());
    return archiveFrom(context, volume, history, open, { first, end: open.last });
  });
  return done ?? true;
}

/** Archives what each snapshot has of the log since the one before it. `seen` has the ids of those that are done. */
export async function archiveSnapshots(context: Context, volume: string, seen: Set<string>): Promise<void> {
  const { store, archive } = context;
  const snapshots = store.snapshots(volume);
  for (const id of seen) if (!snapshots.some((each) => each.id === id)) seen.delete(id);
  for (const [history, all] of historiesOf(snapshots)) {
    const reset = all.findLastIndex((after, index) => index > 0 && !continues(all[index - 1] as Logged, after));
    const afterReset = all[reset];
    // The archive may have the abandoned segments of the same numbers.
    if (afterReset !== undefined && store.notes(volume).logResetAt !== afterReset.id) {
      archive.dropBefore(appOf(volume), history, Number.POSITIVE_INFINITY);
      store.note(volume, { logResetAt: afterReset.id });
    }
    for (const [index, after] of all.entries()) {
      const before = all[index - 1];
      if (before === undefined || index <= reset || seen.has(after.id)) continue;
      const span = segmentsBetween(before, after);
      const isArchived = hasAll(span, (each) => archive.segments(appOf(volume), history).has(each));
      if (!isArchived && store.find(volume, after.id) !== null) {
        const unpin = context.pin(volume, after.id);
        const done = await withLog(store.dataOf(volume, after.id), (open) =>
          archiveFrom(context, volume, history, open, span),
        ).finally(unpin);
        if (done === false) return;
      }
      seen.add(after.id);
    }
  }
}

export function pruneArchive({ store, archive, host }: Context): void {
  for (const app of archive.apps()) {
    const volumes = volumesBelow(store.folder).filter((volume) => appOf(volume) === app);
    const histories = historiesOf(volumes.flatMap((volume) => store.snapshots(volume)));
    for (const history of archive.histories(app))
      archive.dropBefore(app, history, firstNeeded(histories.get(history) ?? [], host.nowMs()));
  }
}

/** Deletes the oldest quarter of a volume's archive to free space. Returns false if it is too small for that. */
export function shortenArchive(context: Context, volume: string): boolean {
  const { store, archive, host } = context;
  const [app, bytes, worthwhile] = [appOf(volume), archivedBytes(context, volume), worthwhileBytes(spaceOf(host.root))];
  if (bytes === 0 || bytes < worthwhile) return false;
  let left = Math.max(bytes / 4, worthwhile);
  for (const history of historiesOf(store.snapshots(volume)).keys()) {
    let first = 0;
    for (const [number, size] of [...archive.segments(app, history)].sort(([a], [b]) => a - b))
      if (left > 0) [first, left] = [number + 1, left - size];
    archive.dropBefore(app, history, first);
  }
  context.shortened.set(volume, host.nowMs());
  host.log(`${volume}: the oldest part of its kept log is deleted, because ${host.root} is nearly full`);
  return true;
}
