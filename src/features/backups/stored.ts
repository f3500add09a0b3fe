// What backups keep in a repository, which docs/internals/backup-format.md describes, and on the disk of a host.
import * as v from 'valibot';
import type { Origin } from '../../apps/model/drill.ts';
import type { SnapshotMeta } from '../../apps/storage/model/keeper-api.ts';
import { metaEntries } from '../../apps/storage/pool/stored.ts';
import { figure, nullAsAbsent, orAbsent, trueOrAbsent } from '../../base/lenient.ts';
import { schemaOf, table, text, whole } from '../../base/schema.ts';
import { formats } from '../../formats/table.ts';
import type { LeftBackup } from './model/api.ts';

const maxTimeMs = 8.64e15;
/** A compromised cluster can write any receipt, and other numbers are no dates. */
const date = v.pipe(v.number(), v.minValue(-maxTimeMs), v.maxValue(maxTimeMs));
const serial = whole(Number.MIN_SAFE_INTEGER);

export const originSchema = schemaOf<Origin>()(
  v.object({
    cluster: v.string(),
    backup: v.string(),
    atMs: date,
    untilMs: nullAsAbsent(date),
    instantMs: nullAsAbsent(date),
  }),
);

export const leftEntries = {
  id: text(/^[\da-f]{8}$/),
  atMs: date,
  serial,
  volume: orAbsent(v.string()),
  generation: orAbsent(v.number()),
};

/** A stream in the repository. Its tag `part` also has its `index`. */
export const partSchema = v.object({
  /** The name of the only file in its snapshot. */
  file: text(/^\w[\w.-]*$/),
  snapshot: text(/^[\da-f]{8,64}$/),
  bytes: whole(),
  sha256: text(/^[\da-f]{64}$/),
  /** A later backup uses the part again if its source is the same: the id of an image or of a volume's snapshot. */
  source: orAbsent(v.string()),
  /** The path of an image in its share. */
  image: v.exactOptional(v.string()),
});

/** A restore replaces these three fields, so the backup is of use without them. */
const savedMeta = schemaOf<SnapshotMeta>()(
  v.object({ ...metaEntries, id: v.fallback(v.string(), ''), atMs: figure, firstId: figure }),
);

/** The tag `receipt` also has the `format`, and the `count` of the parts. */
export const receiptSchema = v.object({
  cluster: v.string(),
  /** `APP/VOLUME` or `state`. */
  subject: v.string(),
  atMs: date,
  host: v.string(),
  /** The tar stream of a volume, or the state followed by images. */
  parts: v.tupleWithRest([partSchema], partSchema),
  /** Of a volume. */
  meta: orAbsent(savedMeta),
  /** Of the state: the addresses of the cluster's agents, by host name. */
  agents: orAbsent(table(v.string(), v.string())),
  /** Equal for the backups of one period, until an operator asks for a run. Absent: unknown. */
  run: orAbsent(v.string()),
  /** Of the state of a recovered cluster. */
  origin: v.exactOptional(originSchema),
  /** Of a volume whose stage has an expiry. */
  expires: trueOrAbsent,
  /** Counts the backups of the subject; see ancestry.ts. Absent: unknown, as without a majority of the hosts. */
  serial: nullAsAbsent(serial),
  /** The earlier backups with changes that this one lacks, until an operator has decided. */
  left: v.exactOptional(v.array(schemaOf<LeftBackup>()(v.object(leftEntries)))),
});

const [word, time] = [text(/^\S{1,300}$/), whole(0, maxTimeMs)];

export const logHeadSchema = v.object({
  cluster: word,
  /** `APP/VOLUME`. */
  subject: word,
  volume: v.object({ id: word, generation: whole() }),
  log: v.object({ system: word, timeline: whole(), segmentBytes: whole(1) }),
  from: whole(),
  /** restic also stores an input that was cut off, so a reader must check that the content reaches this position. */
  end: whole(),
  /** It has all commits that were acknowledged by this time. */
  atMs: time,
  /** It has nothing that was written after this time. */
  readMs: time,
  /** A random word for consecutive parts. The last of them may repeat the others. */
  group: word,
  /** A group whose last part has repeated the others, and is known to be complete. */
  merged: v.exactOptional(word),
});

/** The tag `log` of a part of a database's log. */
export const logTagSchema = v.object({ format: whole(1, formats['backup-log'].number), ...logHeadSchema.entries });

/** How far the repository has a history of a log. */
export const cursorSchema = v.object({
  history: v.string(),
  end: whole(),
  atMs: whole(),
  /**
   * The part whose upload has begun. The repository may have it even after a failure, so the next attempt has the same
   * end. Another end would look like the branch after a reset.
   */
  begun: v.exactOptional(v.object({ end: whole(), atMs: whole() })),
});

/** `recovery.json` */
export const recoverySchema = v.object({
  /** The id of the state's backup. */
  backup: v.string(),
  /** The step that is not complete yet. */
  step: v.picklist(['state', 'data', 'apps']),
  /** The time of `--at`. */
  untilMs: nullAsAbsent(v.optional(v.number())),
  /** How far the logs of databases are replayed. Default: `untilMs`. */
  instantMs: nullAsAbsent(v.optional(v.number())),
  /** The value of `--at`. A text such as "2h ago" means another time when the command is repeated. */
  atText: v.optional(v.string()),
  isDrill: v.exactOptional(v.boolean()),
  /** The apps that have a standby are stopped. */
  isHeld: v.exactOptional(v.boolean()),
});

const filled = v.pipe(v.string(), v.nonEmpty());

/** The address and the credentials of a repository. They are stored only sealed. */
export const accessSchema = v.object({
  /** In the notation of restic, without a password. */
  repository: v.string(),
  password: filled,
  /** The access key of S3, or the user of a REST server. */
  user: orAbsent(filled),
  /** The secret key of S3, or the password of a REST server. */
  secret: orAbsent(filled),
  region: orAbsent(filled),
  /** Root certificates in PEM format. */
  roots: orAbsent(filled),
  sshKey: orAbsent(filled),
  /** Absent: the first key of the server is accepted. */
  knownHosts: orAbsent(filled),
});
