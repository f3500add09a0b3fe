import * as v from 'valibot';
import { type Parsed, schemaOf, table } from '../../../base/schema.ts';
import { volumeCopies, volumeSizes } from '../../../lithos/tree/messages.ts';
import type { Kill } from '../../../lithos/tree/status.ts';
import type { LogNote } from './log-notes.ts';

/** What the holder knows about one copy. */
export interface CopyProgress {
  /** It has all writes up to this time. */
  readonly upTo: number | null;
  readonly problem: string | null;
  /** Of the present transfer. */
  readonly bytes: number;
  /** That of the order. */
  readonly receiver?: string | undefined;
}

const byName = <S extends v.GenericSchema>(value: S) => table(v.string(), value);

const copyProgress = schemaOf<CopyProgress>()(
  v.object({
    upTo: v.nullable(v.number()),
    problem: v.nullable(v.string()),
    bytes: v.number(),
    receiver: v.optional(v.string()),
  }),
);

const logNote = schemaOf<LogNote>()(
  v.object({
    live: v.optional(
      v.object({
        place: v.picklist(['outside', 'movable', 'inside']),
        obstacle: v.optional(v.picklist(['disk', 'mirror', 'limit', 'returned', 'pool', 'failed'])),
        isReplayable: v.boolean(),
      }),
    ),
    shortenedAtMs: v.optional(v.number()),
  }),
);

const kill = schemaOf<Kill>()(
  v.object({ name: v.string(), sandbox: v.string(), process: v.string(), atMs: v.number(), timeoutMs: v.number() }),
);

export const hostNotes = v.object({
  volumes: volumeSizes,
  /** Absent while the tree does not answer, like `kills`. */
  copies: v.optional(volumeCopies),
  /** By `APP/VOLUME`: what the holder knows about each copy by host, and the time of this host's own copy. */
  copying: v.exactOptional(byName(v.object({ sent: byName(copyProgress), upTo: v.nullable(v.number()) }))),
  /** By `APP/VOLUME`. Absent if there is none. */
  logs: v.exactOptional(byName(logNote)),
  refused: v.array(v.object({ app: v.string(), process: v.string(), target: v.string(), count: v.number() })),
  kills: v.optional(v.array(kill)),
});

/** Figures of a host that only people need. They would change the schedule too often. */
export type HostNotes = Parsed<typeof hostNotes>;
