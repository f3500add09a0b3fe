import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import { entriesOf } from '../../base/folder-entries.ts';
import { repeater } from '../../base/repeater.ts';
import { writeDurably } from '../../base/replace-file.ts';
import { dayFile } from './stored.ts';
import { Timeline } from './timeline.ts';

export interface StoredTimeline {
  readonly timeline: Timeline;
  /** Why the last write has failed. */
  problem(): string | null;
  /** Writes the last changes. */
  close(): Promise<void>;
}

/** Events come in bursts, and other hosts have a copy meanwhile. */
const gatherMs = 1_000;

/** Keeps a timeline in a folder, with one file for each day. */
export function openTimeline(folder: string, log: (line: string) => void): StoredTimeline {
  const unwritten = new Set<string>();
  const inTurn = pLimit(1);
  const fileOf = (day: string): string => join(folder, `${day}.json`);
  let isLoaded = false;
  const timeline = new Timeline((day) => {
    if (!isLoaded) return;
    unwritten.add(day);
    writer.wake();
  });

  async function write(): Promise<null> {
    for (const day of [...unwritten]) {
      unwritten.delete(day);
      const events = timeline.recordsOf(day);
      try {
        await mkdir(folder, { recursive: true });
        if (events.length === 0) await rm(fileOf(day), { force: true });
        else await writeDurably(fileOf(day), dayFile.text({ events }));
      } catch (error) {
        unwritten.add(day);
        throw new Error(`${fileOf(day)} cannot be written: ${(error as Error).message}`);
      }
    }
    return null;
  }
  const writer = repeater(() => sleep(gatherMs, undefined, { ref: false }).then(() => inTurn(write)), log);

  const days = entriesOf(folder).flatMap(({ name }) => /^(\d{4}-\d\d-\d\d)\.json$/.exec(name)?.[1] ?? []);
  for (const day of days) timeline.merge(dayFile.read(fileOf(day), log)?.events ?? []);
  for (const day of days)
    if (timeline.recordsOf(day).length === 0 && day < (timeline.days().at(-1) ?? '')) unwritten.add(day);
  isLoaded = true;

  return {
    timeline,
    problem: writer.problem,
    async close() {
      writer.stop();
      await inTurn(write).catch((error: Error) => log(error.message));
    },
  };
}
