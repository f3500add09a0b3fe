import * as v from 'valibot';
import type { JsonObject } from '../../base/json.ts';
import { anyObject, table } from '../../base/schema.ts';
import { numeral, typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import type { Move } from '../schedule/diff.ts';
import type { DryRunResult } from '../time-travel/dry-run.ts';
import type { ShadowStatus } from '../time-travel/shadow.ts';
import type { RecordedRound, RoundHead } from './recorded-round.ts';

export interface HeadAnswer
  extends Pick<RoundHead, 'id' | 'timestamp' | 'epoch' | 'reason' | 'ok' | 'hash' | 'changed' | 'limit'> {
  readonly duration_ms: number;
  readonly scheduler_hash: string;
  readonly error?: string;
}

export interface RoundAnswer
  extends HeadAnswer,
    Pick<RecordedRound, 'input' | 'output' | 'answers' | 'warnings' | 'log'>,
    Partial<Pick<RecordedRound, 'scheduler'>> {}

/** The optional fields are those of a run over one round. */
export interface DryRunAnswer extends Pick<DryRunResult, 'rounds' | 'failed' | 'moves'> {
  readonly changed_rounds: number;
  readonly output?: JsonObject | null;
  readonly hash?: string | null;
  readonly warnings?: readonly string[];
  readonly log?: string;
  readonly duration_ms?: number;
}

const timeRule = 'expected milliseconds since 1970';
const timeMs = v.number(timeRule);
const timeInBody = v.nullish(v.union([timeMs, numeral(timeMs)], timeRule));
const withOne = (what: string) => v.optional(v.pipe(v.string(), v.description(`With "1", ${what}`)));

export const recordingsContract = {
  'GET /v1/recordings': {
    access: 'read',
    shows: {},
    summary: 'The rounds that this host has led, the oldest first',
    query: {
      from: v.optional(numeral(timeMs)),
      to: v.optional(numeral(timeMs)),
      changed: withOne('only the rounds that have changed the schedule'),
    },
    answer: typed<{ readonly rounds: readonly HeadAnswer[] }>(),
  },
  'GET /v1/recordings/:id': {
    access: 'read',
    shows: { hasValues: true },
    summary: 'A recorded round with its input, output and debug log',
    query: { scheduler: withOne('also the files of its scheduler') },
    answer: typed<RoundAnswer>(),
  },
  'GET /v1/diff': {
    access: 'read',
    shows: { hasValues: true },
    summary: 'What moves between two schedules that this host holds or has recorded, by their hashes',
    query: { from: v.string(), to: v.string() },
    answer: typed<{ readonly from: string; readonly to: string; readonly moves: readonly Move[] }>(),
  },
  'POST /v1/dry_run': {
    access: 'admin',
    // Fits a scheduler's source tree, including JSON escapes.
    maxBodyBytes: 1024 * 1024,
    summary: 'Runs a scheduler over recorded rounds, and applies nothing',
    body: v.object({
      scheduler: v.optional(
        v.pipe(
          table(v.string(), v.string()),
          v.check((files) => 'main.lua' in files, 'expected an object of path to text, with "main.lua" among them'),
        ),
      ),
      from: timeInBody,
      to: timeInBody,
      id: v.optional(v.pipe(v.number(), v.description('One round, in place of from and to'))),
      patch: v.optional(v.pipe(anyObject, v.description('Changes to the input of that round (RFC 7396)'))),
    }),
    answer: typed<DryRunAnswer>(),
  },
  'GET /v1/shadow': {
    access: 'read',
    shows: { hasValues: true },
    summary: 'What the scheduler in scheduler/v1-shadow would have decided since it was changed, on the leader',
    answer: typed<ShadowStatus>(),
  },
} as const satisfies Contract;

type Own = typeof recordingsContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
