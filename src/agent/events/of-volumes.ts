// Failovers, moves and restores of volumes. The scheduler waits in each of them until all hosts know its state.
import { type AppState, identityOf } from '../../apps/model/state.ts';
import type { VolumeState } from '../../apps/model/volume-state.ts';
import { presenceText } from '../../apps/storage/model/copy-view.ts';
import { endText } from '../../apps/storage/model/durability-view.ts';
import { type EventRecord, recordOf } from './record.ts';

type Change = Pick<EventRecord, 'at' | 'kind' | 'level' | 'text'>;

/** The state has their times, so each host derives the same events. */
export function volumeEvents(app: AppState): readonly EventRecord[] {
  return Object.entries(app.identities ?? {}).flatMap(([name, volume]) =>
    changesOf(volume).map((change) => eventOf(app, name, volume, change, change.at)),
  );
}

function changesOf({ host, recovered, moving, stayed, pending, snapshot, log }: VolumeState): readonly Change[] {
  const changes: Change[] = [];
  if (recovered !== undefined) {
    const text = `of ${recovered.from} continues from its copy on ${host}. ${presenceText(recovered.up_to, recovered.whole)}`;
    changes.push({ at: recovered.at, kind: 'failover', level: 'warning', text: text.replace(/\.$/, '') });
  } else if (pending !== undefined && moving === undefined) {
    const text = `continues from the snapshot ${snapshot} on ${host}`;
    changes.push({ at: pending.since, kind: 'restore', level: 'info', text });
  }
  if (moving?.done !== undefined) {
    const text = `has moved from ${moving.from} to ${moving.to}`;
    changes.push({ at: moving.done.since, kind: 'move', level: 'info', text });
  }
  if (log?.state === 'synchronous')
    changes.push({
      at: log.since,
      kind: 'durability',
      level: 'good',
      text: `is protected: ${log.host} has all commits`,
    });
  if (log?.state === 'unprotected' && log.ended?.at === log.since) {
    const text = `has no receiver for its commits: ${endText(log.ended)}`;
    changes.push({ at: log.since, kind: 'durability', level: 'warning', text });
  }
  if (stayed !== undefined) {
    const text = `has not moved to ${stayed.to}: ${stayed.text}`;
    changes.push({ at: stayed.at, kind: 'move', level: 'warning', text });
  }
  return changes;
}

/** A volume that continues with a folder or without data. The state has no time for that, so `at` is now. */
export function folderEvents(before: AppState, app: AppState, at: number): readonly EventRecord[] {
  return Object.entries(app.identities ?? {}).flatMap(([name, volume]) => {
    const { id, generation, host, claim, stayed } = volume;
    const old = identityOf(before, name);
    // A move that fails also returns to a folder, and has its own event.
    if (old?.id !== id || old.generation >= generation || stayed !== undefined) return [];
    if (claim !== 'keep' && claim !== 'empty') return [];
    const isMove = old.host !== host;
    const how = claim === 'empty' ? `starts empty on ${host}` : `continues with the files on ${host}`;
    const text = isMove ? `of ${old.host} ${how}` : how;
    const kind = isMove || claim === 'empty' ? 'move' : 'restore';
    return eventOf(app, name, volume, { at, kind, level: 'warning', text }, generation);
  });
}

/** `occasion` tells the events of one kind and volume apart. */
function eventOf(
  app: AppState,
  name: string,
  { id, host }: VolumeState,
  change: Change,
  occasion: number,
): EventRecord {
  const text = `The volume "${name}" ${change.text}`;
  return recordOf(['volume', app.name, id, change.kind, occasion], { ...change, app: app.name, host, text });
}
