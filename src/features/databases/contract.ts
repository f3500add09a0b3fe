// The inputs of the long operations on databases. The contract of all operations loads them.
import * as v from 'valibot';
import { appName as app } from '../../apps/model/name-schemas.ts';
import { stageOf } from '../../apps/model/stages.ts';
import { schemaOf, text, whole } from '../../base/schema.ts';
import { engines } from './engines.ts';
import { type Restore, restoreKind } from './restore.ts';

const name = text(/^\w[\w.-]*$/, 'a name');

/** A database in one release. Nobody can ask the cluster for a release that no action has named yet. */
const side = v.object({
  engine: v.picklist(engines.map((engine) => engine.name)),
  version: v.exactOptional(name),
  volumes: v.array(name),
  port: whole(1, 65_535),
  readyWithinMs: whole(),
});

export const changeInput = v.object({
  app,
  name,
  /** The number of the release that serves. */
  serving: whole(1),
  /** The id of the other one, which the cluster has. */
  release: name,
  from: side,
  to: side,
  /** The time that the build and the upload have taken. */
  earlierMs: whole(),
});

export const upgradeInput = v.object({
  ...changeInput.entries,
  /** That of the old volume. */
  host: name,
  /** The new volumes that an interrupted upgrade has left. */
  leftovers: v.array(name),
  /** The new volumes that get copies on other hosts. */
  copied: v.array(name),
  /** Another host has a copy of the old volume. */
  isProtected: v.boolean(),
  /** It does not try pg_upgrade. */
  byDump: v.exactOptional(v.literal(true)),
});

export const undoInput = v.object({
  ...changeInput.entries,
  /** The volumes of the former version that are removed and still kept. */
  removed: v.array(name),
  /** The time of the upgrade. 0: it is unknown. */
  sinceMs: whole(),
});

export const loadInput = v.object({
  app,
  name: text(/^[\w-]+$/, 'a name'),
  /** The value of --database. */
  database: v.optional(text(/^[^\0]*$/, 'the name of a database')),
  /** That of the verb `stage`. */
  token: text(/^[0-9a-f]{16}$/, '16 hex digits'),
  /** Only for messages. */
  file: v.pipe(v.string(), v.minLength(1)),
  takesSnapshot: v.boolean(),
});

export const reindexInput = v.object({ app, name });

function productionOf(name: string): string {
  return stageOf(name)?.app ?? name;
}

export const restoreInput = v.pipe(
  schemaOf<Restore>()(
    v.object({ app, name, atMs: whole(0, 8.64e15), into: v.optional(app), off: v.optional(v.array(v.string())) }),
  ),
  v.check(
    ({ app, into }) => into === undefined || (into !== app && stageOf(into)?.app === productionOf(app)),
    ({ input }) => `"into" must name another stage of ${input.app}`,
  ),
);

/** By the name of the kind. */
export const operationInputs = {
  'db-load': loadInput,
  'db-reindex': reindexInput,
  [restoreKind]: restoreInput,
  'db-undo': undoInput,
  'db-upgrade': upgradeInput,
} as const;
