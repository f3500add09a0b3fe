import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { writeDurably } from '../../base/replace-file.ts';
import { readStoredFile } from '../../formats/stored-file.ts';
import { levels, type Merge } from './files.ts';
import { detached } from './reader.ts';
import { decodeValues, encodeSegment, openBytes } from './segment.ts';
import { keepsLowest, nameOf, peakOf } from './series.ts';

/** Writes a file from its parts, in short turns of the event loop. A damaged part is moved aside and logged. */
export async function merge(folder: string, { into, parts }: Merge, log: (line: string) => void): Promise<void> {
  const { spanMs, stepMs } = levels[into.level];
  const rows = new Set<number>();
  const columns = new Map<string, { readonly values: Float64Array; readonly isLowest: boolean }>();

  async function add(bytes: Buffer): Promise<void> {
    const { times, chunks } = openBytes(bytes);
    const rowOf = times.map((time) => Math.ceil((time - into.startMs) / stepMs) - 1);
    for (const { lines } of chunks) {
      for (const [key, text] of lines()) {
        let column = columns.get(key);
        if (column === undefined) {
          const values = new Float64Array(spanMs / stepMs).fill(Number.NaN);
          column = { values, isLowest: keepsLowest(nameOf(key).labels) };
          columns.set(detached(key), column);
        }
        const { values, isLowest } = column;
        decodeValues(text).forEach((value, index) => {
          const row = rowOf[index] ?? 0;
          values[row] = peakOf(values[row] ?? Number.NaN, value, isLowest);
        });
      }
      await nextTurn();
    }
    for (const row of rowOf) rows.add(row);
  }

  for (const { name } of parts) {
    const path = join(folder, name);
    await add(await readFile(path)).catch((error: Error) =>
      readStoredFile(
        path,
        () => {
          throw error;
        },
        log,
      ),
    );
  }
  if (rows.size === 0) return;
  const present = [...rows].sort((a, b) => a - b);
  for (const { values } of columns.values())
    present.forEach((row, index) => {
      values[index] = values[row] ?? Number.NaN;
    });
  const bytes = await encodeSegment({
    stepMs,
    times: present.map((row) => into.startMs + (row + 1) * stepMs),
    columns: new Map(Array.from(columns, ([key, { values }]) => [key, values.subarray(0, present.length)])),
  });
  await writeDurably(join(folder, into.name), bytes);
  for (const { name, level } of parts) if (level === 'minute') await rm(join(folder, name), { force: true });
}
