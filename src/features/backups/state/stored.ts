// The manifest in the backup of a host, and the journal of its restore.
import * as v from 'valibot';
import { figure, orNull } from '../../../base/lenient.ts';
import { table, whole } from '../../../base/schema.ts';

/** Absolute, without `.`, `..` and empty parts. */
const plainPath = v.pipe(
  v.string(),
  v.check((path) => /^(\/[^/\0]+)+$/.test(path) && !/\/\.\.?(\/|$)/.test(path), 'is an invalid path'),
);

const nameOrNull = orNull(v.string());

const common = {
  path: plainPath,
  mode: whole(),
  uid: whole(),
  gid: whole(),
  /** User and group names, because the ids may differ on another host. Null if an id has no name. */
  owner: nameOrNull,
  group: nameOrNull,
};

const entry = v.variant('kind', [
  v.object({ ...common, kind: v.literal('folder') }),
  v.object({
    ...common,
    kind: v.literal('file'),
    size: whole(),
    sha256: v.string(),
    /** It is a hard link. The archive has the content only under this other path. */
    sameAs: v.optional(plainPath),
  }),
  v.object({ ...common, kind: v.literal('link'), target: v.string() }),
]);

/** The last entry of a backup. It lists everything before it. */
export const manifestSchema = v.object({
  format: v.optional(v.number(), 1),
  /** The version of the program that wrote the backup. */
  version: v.string(),
  createdMs: v.number(),
  hostname: v.string(),
  /** Null: the host had none. */
  machineId: v.nullable(v.string()),
  /** Files and folders that are restored as a whole, absolute paths. */
  roots: v.array(plainPath),
  entries: v.array(entry),
  /** The volumes of apps on the saved host, whether or not the backup has them. */
  volumes: v.object({
    /** Contains APP/NAME. */
    dir: plainPath,
    /** The same without symbolic links. */
    realDir: plainPath,
    /** By `APP/NAME`. */
    records: table(v.string(), v.object({ id: v.fallback(v.string(), ''), generation: figure, usedAtMs: figure })),
  }),
});

/** Puts a restored file or folder in the place of the current one, which is kept. */
export const swapSchema = v.object({
  path: v.string(),
  /** Null: the backup does not have it, so the current one is only moved away. */
  restored: v.nullable(v.string()),
  kept: v.string(),
  /** Whether there was anything at `path`. */
  had: v.boolean(),
  /** Names in the former folder that move into the restored one. */
  carried: v.array(v.string()),
});

export const journalSchema = v.array(swapSchema);
