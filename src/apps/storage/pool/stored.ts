// The files of the keeper. A damaged one is never moved aside: data without its description would be swept away.
// The schemas check types but no ranges, because a container controls some of the values.
import * as v from 'valibot';
import { figure, orAbsent, orNull, trueOrAbsent } from '../../../base/lenient.ts';
import { type Schema, schemaOf, table } from '../../../base/schema.ts';
import { jsonFile } from '../../../formats/json-file.ts';
import type { VolumeRecord } from '../../../lithos/volumes/record.ts';
import {
  type EarlyDeletion,
  type PoolState,
  type Snapshot,
  type SnapshotMeta,
  snapshotReasons,
  type VolumeContent,
} from '../model/keeper-api.ts';

export const identitySchema = v.object({ id: v.string(), generation: v.number() });
export const logIdentitySchema = v.object({ system: v.string(), timeline: v.number(), segmentBytes: v.number() });
export const damagedFilesSchema = v.array(v.object({ path: v.string(), offset: figure }));

const reason = v.fallback(v.picklist(snapshotReasons), 'manual');
const lineage = v.object({ number: v.number(), branches: v.array(v.object({ id: v.string(), from: v.number() })) });
const owner = v.tuple([v.number(), v.number()]);
const content = {
  owner: orAbsent(owner),
  hadRoot: trueOrAbsent,
  former: orAbsent(v.array(owner)),
  fresh: trueOrAbsent,
};

export const metaEntries = {
  id: v.string(),
  atMs: v.number(),
  reason,
  release: orAbsent(v.string()),
  volume: orNull(identitySchema),
  origin: v.fallback(v.string(), ''),
  usedAtMs: orAbsent(v.number()),
  content: v.fallback(schemaOf<VolumeContent>()(v.object(content)), {}),
  firstId: v.number(),
  set: orAbsent(v.object({ others: v.array(v.string()), isLoose: trueOrAbsent })),
  lineage: orAbsent(lineage),
  log: orAbsent(
    v.object({ ...logIdentitySchema.entries, start: v.number(), end: v.number(), lastCommitMs: orAbsent(v.number()) }),
  ),
};

export const metaSchema = schemaOf<SnapshotMeta>()(v.object(metaEntries));

const mark = v.object({
  reason,
  atMs: figure,
  label: orAbsent(v.string()),
  release: orAbsent(v.string()),
  fork: orAbsent(v.object({ snapshot: v.string(), atMs: figure, upToMs: orAbsent(v.number()), isReset: trueOrAbsent })),
});

export const snapshotSchema = schemaOf<Snapshot>()(
  v.object({
    ...metaEntries,
    kind: v.picklist(['subvolume', 'folder']),
    // These two protect the snapshot, so a default would let the retention delete it.
    marks: v.array(mark),
    holds: v.array(v.string()),
    receivedAtMs: orAbsent(v.number()),
    releasedAtMs: orAbsent(v.number()),
    removedAtMs: orAbsent(v.number()),
    damaged: orAbsent(damagedFilesSchema),
  }),
);

export const snapshotFile = jsonFile('snapshot', snapshotSchema, 'format');

/** What the keeper remembers of a volume. */
export const notesSchema = v.object({
  limitBytes: orAbsent(v.optional(v.number())),
  /** The live subvolume `uuid` had the files of the snapshot `id` after the btrfs transaction `transaction`. */
  last: orAbsent(
    v.optional(
      v.object({
        id: v.string(),
        uuid: v.string(),
        transaction: figure,
        /** The key of the state that its log outside the pool had. */
        log: orAbsent(v.string()),
        /** The snapshot has that log in another folder, because that of the database was not found. */
        isLogAside: trueOrAbsent,
      }),
    ),
  ),
  /** The live folder with this identity has a database that is set up, and whose log is kept. */
  logOf: orAbsent(identitySchema),
  /** The time of the last `returnLogs`. The log stays in the pool for an hour after it. */
  logReturnedAtMs: orAbsent(v.number()),
  /** The first snapshot after the last reset of the log for which the archive was emptied. */
  logResetAt: orAbsent(v.string()),
  /** The last snapshot that this host has taken. The next one continues its lineage, also after it was deleted. */
  taken: orAbsent(v.object({ id: v.string(), volume: metaEntries.volume, lineage: metaEntries.lineage })),
});

export const notesFile = jsonFile('volume-notes', notesSchema, 'format');

/** The keeper only writes it for lithos, so it keeps all its fields. */
const volumeRecord: Schema<VolumeRecord> = v.looseObject({
  ...identitySchema.entries,
  usedAtMs: v.number(),
  folder: v.nullable(v.string()),
});

export const planSchema = v.variant('kind', [
  v.object({
    kind: v.literal('replace'),
    /** Where the present folder goes. Null: there is none. */
    away: v.nullable(v.string()),
    /** Null: the volume has no live folder afterwards. */
    next: v.nullable(v.object({ path: v.string(), isBound: v.boolean(), record: v.nullable(volumeRecord) })),
  }),
  v.object({
    kind: v.literal('rename'),
    to: v.string(),
    /** The ids of the snapshots that follow the folder. Default: all. */
    only: v.exactOptional(v.array(v.string())),
  }),
]);

export const planFile = jsonFile('volume-plan', planSchema, 'format');

export const poolSettingsSchema = v.variant('kind', [
  v.object({ kind: v.literal('file'), mostBytes: orAbsent(v.number()) }),
  v.object({ kind: v.literal('device'), uuid: v.string(), device: v.string() }),
  v.object({
    kind: v.literal('none'),
    reason: v.fallback(v.string(), 'this host has no pool'),
    /** The operator wants no pool. */
    isChosen: trueOrAbsent,
  }),
]);

/** `ROOT.pool/settings.json`. It lies beside the data, so that it outlasts the removal of the package. */
export const poolSettingsFile = jsonFile('pool', poolSettingsSchema, 'format');

/** `ROOT.pool/switching`: a new pool is complete, and has not taken the place of the folder yet. */
export const switchJournalSchema = v.object({ settings: poolSettingsSchema, plain: v.array(v.string()) });

const errorCounts = table(v.string(), figure);

/** `ROOT.pool/scrub.json`. It lies outside the pool, which errors can make read-only. */
export const scrubRecordSchema = v.object({
  /** The end of the last scrub, or else when the keeper first saw the pool. */
  sinceMs: v.number(),
  scrubbedAtMs: orAbsent(v.number()),
  /** The counters of btrfs after the last search. They last as long as the file system. */
  searched: errorCounts,
  /** The errors since the last clean scrub for which no damaged file was found. */
  unexplained: orAbsent(v.optional(errorCounts)),
});

/** `progress.json` of a checkpoint; see incoming.ts. */
export const progressSchema = v.object({
  /** What the stream filter needs before the next frame, in base64. */
  carry: v.string(),
  /** The uncompressed size of the applied frames. */
  bytes: v.number(),
});

export const earlyDeletionsSchema = v.array(
  schemaOf<EarlyDeletion>()(
    v.object({
      atMs: v.number(),
      volume: v.string(),
      cause: v.string(),
      snapshots: v.array(v.object({ id: v.string(), atMs: v.number() })),
    }),
  ),
);

export const poolStateEntries = {
  kind: v.picklist(['file', 'device', 'btrfs', 'none']),
  obstacle: v.nullable(v.string()),
  bytes: figure,
  freeBytes: figure,
  growthBytes: figure,
  problem: orAbsent(v.string()),
  unmounted: orAbsent(v.string()),
  health: orAbsent(
    v.object({
      scrubbedAtMs: orAbsent(v.number()),
      unexplained: orAbsent(errorCounts),
      unsearched: orAbsent(errorCounts),
      found: orAbsent(errorCounts),
      failure: orAbsent(v.string()),
    }),
  ),
};

export const poolStateSchema = schemaOf<PoolState>()(v.object(poolStateEntries));

export const idleNoteSchema = v.object({ root: v.string(), pool: poolStateSchema });
