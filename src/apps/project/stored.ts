import * as v from 'valibot';
import { type Parsed, table } from '../../base/schema.ts';

const texts = v.array(v.string());

export const recordedFilesSchema = v.object({
  tracked: texts,
  untracked: texts,
  /** A folder stands for its whole content. */
  ignored: texts,
});

/** Paths are in bytes (latin1), and relative to the folder that has `.git`. They change less often than the commit. */
export type RecordedFiles = Parsed<typeof recordedFilesSchema>;

export const recordedCommitSchema = v.object({
  commit: v.exactOptional(v.string()),
  note: v.exactOptional(v.string()),
  changed: v.array(v.object({ path: v.string(), isTracked: v.boolean() })),
  firstCommits: v.nullable(texts),
  lineage: v.nullish(v.object({ at: v.number(), ancestors: v.string() }), null),
  /** To the commit that served when the record was made, and to recent ancestors, whose builds may have been queued. */
  distances: table(v.string(), v.nullable(v.object({ ahead: v.number(), behind: v.number() }))),
});

export type RecordedCommit = Parsed<typeof recordedCommitSchema>;

export const lastUseSchema = v.object({
  id: v.string(),
  /** Of the index or manifest. Absent: unknown. */
  digest: v.exactOptional(v.string()),
  atMs: v.number(),
});

/** The image for which a name stood when it was last pulled. */
export type LastUse = Parsed<typeof lastUseSchema>;
