import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../../base/json.ts';
import { anyObject, parse, tryParse } from '../../base/schema.ts';
import type { RecordedRound, RoundHead } from './recorded-round.ts';
import { segmentSuffix } from './recorder.ts';
import { readRounds, type SegmentIndex, scanSegment } from './segment-file.ts';
import { savedInputSchema, savedRoundSchema } from './stored.ts';

/** Read-only access to recordings. Safe to use on the folder of a running agent. */
export interface Recordings {
  readonly segments: readonly SegmentIndex[];
  /** The inputs that were named as JSON files. */
  readonly inputs: readonly RecordedRound[];
  /** The paths of those files. */
  readonly inputFiles: readonly string[];
  /** Errors for files that are fully or partly unreadable. */
  readonly problems: readonly string[];
}

/** Each path is a folder of recordings, a single recording file, or a JSON file with one input. */
export function openRecordings(paths: readonly string[]): Recordings {
  const segments: SegmentIndex[] = [];
  const inputs: RecordedRound[] = [];
  const inputFiles: string[] = [];
  const problems: string[] = [];
  const addSegment = (file: string): void => {
    const segment = scanSegment(file);
    if ('problem' in segment) {
      problems.push(segment.problem);
      return;
    }
    if (segment.tail !== null)
      problems.push(`${file}: ${segment.tail.problem}; ${segment.tail.bytes} bytes are not read`);
    segments.push(segment);
  };
  for (const path of paths) {
    try {
      if (statSync(path).isDirectory()) {
        const names = readdirSync(path).filter((name) => name.endsWith(segmentSuffix));
        if (names.length === 0) problems.push(`${path}: there are no recordings in it (files NAME${segmentSuffix})`);
        for (const name of names.sort()) addSegment(join(path, name));
      } else if (path.endsWith(segmentSuffix)) addSegment(path);
      else {
        inputs.push(inputOf(path, (inputs.at(-1)?.id ?? 0) + 1));
        inputFiles.push(path);
      }
    } catch (error) {
      const { message } = error as Error;
      problems.push(message.includes(path) ? message : `${path}: ${message}`);
    }
  }
  return { segments, inputs, inputFiles, problems };
}

/** Accepts an input from /v1/scheduler_input or a round from /v1/recordings/ID. */
function inputOf(file: string, minId: number): RecordedRound {
  const value = parse(anyObject, parseJson(readFileSync(file, 'utf8')));
  const { id, input: wrapped, output, hash, scheduler_hash } = parse(savedRoundSchema, value);
  const input = wrapped ?? value;
  const head = tryParse(savedInputSchema, input);
  if (head === undefined) throw new Error('not the input of a round: it has no `now` and no `current_host`');
  return {
    id: Math.max(id, minId),
    timestamp: head.now,
    epoch: head.epoch,
    reason: head.reason,
    ok: true,
    changed: false,
    hash: output === null ? null : hash,
    error: null,
    durationMs: 0,
    schedulerHash: scheduler_hash,
    strictScheduler: false,
    strictSchedule: false,
    input,
    output,
    answers: {},
    warnings: [],
    log: '',
    scheduler: null,
  };
}

/** Yields the rounds segment by segment. Throws DamagedRecording. */
export async function* roundsOf(
  { segments, inputs }: Recordings,
  wanted: (head: RoundHead) => boolean,
): AsyncGenerator<RecordedRound> {
  for (const segment of segments) yield* readRounds(segment, wanted);
  yield* inputs.filter(wanted);
}
