import * as v from 'valibot';
import { table } from '../../base/schema.ts';
import { jsonFile } from '../../formats/json-file.ts';
import { mark } from '../tree/fields.ts';

const integer = v.pipe(v.number(), v.safeInteger());
const owner = v.strictTuple([integer, integer]);

/** `.NAME.volume` beside the folder `NAME` of a volume. */
export const volumeRecordFile = jsonFile(
  'volume-record',
  v.object({
    id: v.string(),
    generation: integer,
    /** The last start or end of a container with the volume. Each of them increases it. */
    usedAtMs: integer,
    /** The `stamp` of the folder. Null until the first start creates the folder. */
    folder: v.nullable(v.string()),
    /** Set by `stellwerk hosts restore`: the folder is a complete copy, and the operator wants it. */
    restored: mark,
    /** The volume is new, and is still to get the files of an image. */
    fresh: mark,
    /** The folder is to be on the host's own file system, without snapshots. */
    plain: mark,
    owner: v.exactOptional(owner),
    hadRoot: mark,
    former: v.exactOptional(v.array(owner)),
  }),
  'format',
);

/** `.stellwerk-tracked`: digests by path. An invalid one becomes empty, so that the others still count. */
export const trackedDigests = table(v.string(), v.fallback(v.string(), ''));
