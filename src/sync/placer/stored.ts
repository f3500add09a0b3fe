import * as v from 'valibot';
import { jsonFile } from '../../formats/json-file.ts';
import { imageRef } from '../messages.ts';
import { signed } from '../trust/stored.ts';

const mark = v.exactOptional(v.literal(true));

export const shape = v.object({
  /** It is in the folder of a layer. A repair makes it whole, but keeps the paths that the plans of containers have. */
  isWrapped: mark,
  /** It has only its changes to `base`. `index` is the id of their list. */
  layer: v.exactOptional(v.object({ base: imageRef, index: v.string() })),
});

export const placed = v.object({
  id: v.string(),
  atMs: v.number(),
  ...shape.entries,
  /** It has replaced a damaged folder. */
  isRepaired: mark,
  /** When the files whose inode had changed were last hashed, and when all were. Absent: at `atMs`. */
  checkedMs: v.exactOptional(v.number()),
  hashedMs: v.exactOptional(v.number()),
  /** How the folder differs from the index. It stays for its containers until a sound one replaces it. */
  damage: v.exactOptional(v.string()),
});

export const pathRecord = v.object({
  tickets: v.array(signed),
  placed: v.optional(placed),
  /** Written before the rename. After a crash, the inode shows whether the rename has happened. */
  placing: v.optional(
    v.object({ id: v.string(), inode: v.string(), spare: v.string(), shape: v.exactOptional(shape) }),
  ),
  /** Somebody deleted the folder when this was the time of the newest ticket. */
  deleted: v.optional(v.number()),
  /** Valid until a ticket arrives that is newer than `time`. */
  refusal: v.optional(v.object({ id: v.string(), time: v.number(), reason: v.string(), atMs: v.number() })),
});

export const ledgerFile = jsonFile(
  'sync-ledger',
  v.object({
    paths: v.array(v.tuple([v.string(), pathRecord])),
    grants: v.array(v.tuple([v.string(), v.number()])),
  }),
);

/** The last line of the index of a layer. */
export const hiddenPaths = v.array(v.string());
