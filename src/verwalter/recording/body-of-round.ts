import { hashText } from '../../base/canonical-json.ts';
import { isObject, type Json } from '../../base/json.ts';
import { scheduleText } from '../schedule/schedule-text.ts';
import type { Body, InputPart } from './frame.ts';
import type { RecordedRound } from './recorded-round.ts';

/** The data of a round to record. Its objects must not be modified afterwards. */
export interface RoundToRecord extends Omit<RecordedRound, 'id'> {
  /** Hashes of the input's parents, in the same order. Schedules are stored by hash. */
  readonly parentHashes: readonly string[];
}

/** Deduplicates the blobs of the segment that is being written. */
export interface BlobTable {
  /** Blob numbers, keyed by content hash or by the identity of an object that rounds share. */
  readonly numbers: Map<string | object, number>;
  count: number;
}

export function emptyBlobTable(): BlobTable {
  return { numbers: new Map(), count: 0 };
}

/** Short values are not worth a blob. */
const inlineLength = 256;

/** Splits a round into parts and adds its blobs to the table. */
export function bodyOfRound(round: RoundToRecord, table: BlobTable): Body {
  const blobs: Uint8Array[] = [];
  const numberOf = (key: string | object, text: () => string): number => {
    const known = table.numbers.get(key);
    if (known !== undefined) return known;
    const number = table.count++;
    table.numbers.set(key, number);
    blobs.push(Buffer.from(text()));
    return number;
  };
  const schedule = (hash: string, data: Json): number =>
    numberOf(`schedule ${hash}`, () => (isObject(data) ? scheduleText(data).json : JSON.stringify(data)));
  const parentsFit = Array.isArray(round.input.parents) && round.input.parents.length === round.parentHashes.length;

  const input: InputPart[] = [];
  for (const [key, value] of Object.entries(round.input)) {
    if (key === 'parents' && parentsFit) {
      const parents = value as readonly Json[];
      input.push({ key, list: parents.map((data, index) => schedule(round.parentHashes[index] ?? '', data)) });
      continue;
    }
    // The runtime metadata is the same object until a file changes.
    if (key === 'runtime' && typeof value === 'object' && value !== null) {
      input.push({ key, blob: numberOf(value, () => JSON.stringify(value)) });
      continue;
    }
    const text = JSON.stringify(value);
    if (text === undefined) continue;
    if (text.length < inlineLength) input.push({ key, text });
    else input.push({ key, blob: numberOf(hashText(text), () => text) });
  }
  return {
    input,
    output: round.output === null || round.hash === null ? null : schedule(round.hash, round.output),
    answers: JSON.stringify(round.answers),
    warnings: round.warnings,
    log: round.log,
    scheduler:
      round.scheduler === null
        ? null
        : numberOf(`scheduler ${round.schedulerHash}`, () => JSON.stringify(round.scheduler)),
    blobs,
  };
}
