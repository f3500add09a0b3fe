import * as v from 'valibot';
import { isObject } from '../../base/json.ts';
import { orNull } from '../../base/lenient.ts';
import { describedAs, schemaOf, table, whole } from '../../base/schema.ts';
import type { Contract } from '../../http/endpoint.ts';
import { volumeCopies, volumeSizes } from '../../lithos/tree/messages.ts';
import type { Kill } from '../../lithos/tree/status.ts';
import type { LogNote } from '../storage/model/log-notes.ts';
import type { CopyProgress } from '../storage/replication/sender/state.ts';
import type { HostFacts } from './facts.ts';
import type { PathOffer } from './paths/decide.ts';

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

const hostNotes = v.object({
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

/** They are large and frequent, and go to the scheduler as they are. */
const hostFacts = describedAs(v.custom<HostFacts>(isObject, 'expected an object'), v.looseObject({}));

const pathOffer = schemaOf<PathOffer>()(
  v.object({ ports: v.array(whole(1, 65_535)), hasDoor: v.boolean(), cause: v.nullish(v.string(), null) }),
);

export const hostContract = {
  'GET /v1/peer/app-notes': {
    access: 'cluster',
    summary: 'The volumes and refused connections of the apps on this host',
    answer: hostNotes,
  },
  'POST /v1/peer/host': {
    access: 'cluster',
    maxBodyBytes: 1024 * 1024,
    summary: 'Takes the capacity, labels and instances of another host for the scheduler',
    body: v.object({ id: v.string(), epoch: v.number(), facts: hostFacts }),
    answer: v.object({}),
  },
  'POST /v1/peer/paths': {
    access: 'cluster',
    summary: 'The ports at which another host can test its paths to this one',
    body: v.object({ hostname: v.string(), cause: v.nullish(v.string(), null) }),
    /** An answer that is no offer counts as null, because it still shows that the path is open. */
    answer: orNull(pathOffer),
  },
} as const satisfies Contract;

type Own = typeof hostContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
