// The messages between the command and its replay processes.
import * as v from 'valibot';
import { type Parsed, schemaOf, table } from '../../base/schema.ts';
import type { Move } from '../schedule/diff.ts';
import type { SchedulerLimits } from '../scheduler/engine.ts';
import type { Library } from '../scheduler/library.ts';

const files = table(v.string(), v.string());
const textOrNull = v.nullable(v.string());

const settings = v.object({
  /** If null, each round uses its recorded scheduler. */
  sources: v.nullable(files),
  /** Give each round the previous replayed schedule instead of the recorded parent. */
  chain: v.boolean(),
  /** Compute moves, not only whether the schedule differs. */
  diff: v.boolean(),
});

export const taskSchema = v.object({
  paths: v.array(v.string()),
  settings,
  library: schemaOf<Library>()(v.object({ files, hash: v.string(), main: textOrNull })),
  limits: schemaOf<SchedulerLimits>()(v.object({ timeLimitMs: v.number(), memoryLimitBytes: v.number() })),
  /** Inclusive range of round timestamps. */
  fromMs: v.number(),
  toMs: v.number(),
  /** Rounds up to and including this id are already done. */
  afterId: v.number(),
});

const move = schemaOf<Move>()(
  v.object({
    role: v.string(),
    node: v.string(),
    daemon: textOrNull,
    kind: v.picklist(['started', 'stopped', 'moved', 'changed']),
    before: v.number(),
    after: v.number(),
    fromNode: v.exactOptional(v.string()),
    why: v.exactOptional(v.string()),
  }),
);

const round = v.object({
  id: v.number(),
  timestamp: v.number(),
  recordedHash: textOrNull,
  recordedError: textOrNull,
  hash: textOrNull,
  /** Why the replay produced no schedule. */
  error: textOrNull,
  /** The part that differs from the recording. Null if all bytes match or no output was recorded. */
  differs: v.nullable(v.picklist(['schedule', 'answers', 'warnings', 'log', 'error'])),
  /** Moves from the recorded schedule to this one. Null if they equal those of the previous round. */
  moves: v.nullable(v.array(move)),
});

export const newsSchema = v.variant('kind', [
  v.object({ kind: v.literal('round'), round }),
  v.object({ kind: v.literal('done'), problem: textOrNull }),
]);

export type ReplaySettings = Parsed<typeof settings>;
export type ReplayedRound = Parsed<typeof round>;
export type ReplayTask = Parsed<typeof taskSchema>;
export type ReplayNews = Parsed<typeof newsSchema>;
