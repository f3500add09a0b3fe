// The messages between uploader, movers and placer (channel.ts). Fields and methods are only ever added.
import * as v from 'valibot';
import { isTrue } from '../base/lenient.ts';
import { type Schema, schemaOf, whole } from '../base/schema.ts';
import { type CleanLine, type ClusterImage, type ImageView, imageStates } from './api.ts';
import { isImagePath } from './image/path.ts';
import type { Greeting } from './trust/greeting.ts';
import { signed } from './trust/stored.ts';

const nothing = v.object({});
const texts = v.array(v.string());
const numbers = v.array(v.number());
const mark = v.exactOptional(v.literal(true));
const option = v.exactOptional(v.boolean());
/** The body of the frame. It passes without a copy. */
const data = v.custom<Buffer>(Buffer.isBuffer, 'expected bytes');

function clipped(maxLength: number): Schema<string> {
  return v.pipe(
    v.string(),
    v.transform((text) => text.slice(0, maxLength)),
  );
}

export const imageRef = v.object({ path: v.string(), id: v.string() });
const imageData = v.object({ ...imageRef.entries, data });

export const pieceRef = v.object({
  ...imageRef.entries,
  piece: v.number(),
  /** Positions of chunks within the piece; null: all. */
  only: v.nullable(numbers),
});

export const pieceRequest = v.object({
  ...pieceRef.entries,
  /**
   * Asks for an excerpt (image/excerpts.ts): for each outline that the node has got, the parts that it has, as bits in
   * base64.
   */
  found: v.exactOptional(texts),
});

/** Ids of indexes that the node has. */
const bases = v.exactOptional(texts);

const indexData = v.object({
  data,
  /** With it, `data` is the difference from the index with this id (image/difference.ts). */
  base: v.exactOptional(v.string()),
});

/** An uploader answers these. */
export const senderMessages = {
  /** The reply is deflated. */
  index: [v.object({ ...imageRef.entries, bases }), indexData],
  /** Only the preceding release reads `isExcerpt`. */
  piece: [pieceRequest, v.object({ data, deflated: option, isExcerpt: option })],
} as const;

/** Peers and uploaders are asked for these. */
export const sourceMessages = {
  ...senderMessages,
  /** `data`: the wanted pieces as bits. The source waits briefly until it has some of them. */
  offer: [imageData, v.object({ pieces: numbers })],
} as const;

const imagePaths = v.pipe(
  v.array(v.unknown()),
  v.transform((paths) => paths.filter(isImagePath)),
);

/** What the digest in a node's gossip record stands for. */
export const catalog = v.object({
  /** Name of the share, and digest of its tickets. */
  shares: v.array(v.tuple([v.string(), v.string()])),
  /** Paths of the placed images. */
  ready: imagePaths,
  /** Those of the share of a selection. They are not in `ready`. */
  held: v.exactOptional(imagePaths),
});

/** An odd figure or a state of a later version must not hide the rest of a view. */
const figure = v.fallback(whole(0, 8e15), 0);
const view = {
  path: v.string(),
  id: clipped(64),
  bytes: figure,
  time: figure,
  state: v.fallback(v.picklist(imageStates), 'wanted'),
  isElsewhere: mark,
  since: figure,
  percent: figure,
  rate: figure,
};
const health = { damage: v.exactOptional(v.string()), isRepaired: mark };

/** A peer cannot fill the memory or the terminals of others with its texts. */
const peerView: Schema<ImageView> = v.object({ ...view, signer: clipped(64), reason: v.nullable(clipped(1_200)) });

const report = v.object({
  /** Null: the node does not have the share. */
  image: v.nullable(peerView),
  /** Pieces of the requested image: bits in base64, or true for all. */
  pieces: v.union([v.string(), v.literal(true)]),
  /** Number of pieces of the image; absent or 0 unless the node is fetching them. */
  count: v.exactOptional(figure),
  /** Whether the node is sure that it has placed nothing at the path. Absent: it has not answered. */
  isVacant: option,
});

export const inquiry = v.object({
  /** How long the answer may wait for the image. */
  waitMs: v.fallback(v.number(), 0),
  /** Somebody only looks at the image. Otherwise an uploader asks. */
  isQuery: isTrue,
});

export const peerMessages = {
  ...sourceMessages,
  /** mover/catalog.ts describes the fields. */
  catalog: [v.object({ known: v.optional(v.string(), '') }), v.object({ ...catalog.entries, isAsKnown: mark })],
  tickets: [v.object({ share: v.string() }), v.object({ tickets: v.array(signed) })],
  /** Also delivers the ticket. The reply waits up to `waitMs` while the node works on the image. */
  report: [v.object({ ticket: signed, ...inquiry.entries }), report],
  /** Tells the leader a new digest sooner than gossip does. */
  announce: [v.object({ host: v.string(), digest: clipped(12) }), nothing],
  /** Returns a secret with which the asker forwards an upload. Fails if the node cannot take the image. */
  invite: [v.object({ ticket: signed }), v.object({ secret: v.string() })],
  /** Starts the placer, because an upload will follow. */
  wake: [nothing, nothing],
} as const;

const clusterImage = schemaOf<ClusterImage>()(
  v.object({
    path: v.string(),
    ticket: signed,
    nodes: v.array(
      v.object({ host: v.string(), ...view, ...health, signer: v.string(), reason: v.nullable(v.string()) }),
    ),
    safe: v.boolean(),
  }),
);

/** Both directions of the connection between an uploader and its node. */
export const uploadMessages = {
  ...sourceMessages,
  /** Each reply but the first waits briefly while nodes work on the image. */
  progress: [nothing, clusterImage],
} as const;

export const submission = v.object({
  ticket: signed,
  /** Only the key with this name is accepted; null: any key of the share. */
  as: v.nullish(v.string(), null),
});

export const syncRefusal = v.object({
  kind: v.literal('refused'),
  error: v.string(),
  /** `key`: another key could avoid it. A relay also passes on the codes of the HTTP API. */
  code: v.exactOptional(v.string()),
  /** The path belongs to an upload that no node has completed. The uploader may remove it and try again. */
  isUnfinished: option,
});

export const accepted = v.object({ kind: v.literal('accepted'), signer: v.string() });

/** The uploader connects to this port of the node, with this key. */
export const invitation = v.object({ ...accepted.entries, port: whole(0, 65_535), secret: v.string() });

const decision = v.variant('kind', [accepted, syncRefusal]);

export const greeting = schemaOf<Greeting>()(v.object({ cluster: v.string(), signer: v.optional(v.string()) }));

/** Both directions of the connection between an uploader and `stellwerk receive`. */
export const gateMessages = {
  ...uploadMessages,
  cluster: [nothing, greeting],
  submit: [v.object({ ticket: signed }), decision],
} as const;

export const storedImage = v.object({
  path: v.string(),
  /** Empty if the ticket removes the image. */
  id: v.string(),
  bytes: v.number(),
  indexBytes: v.number(),
  time: v.number(),
  signer: v.string(),
  state: v.picklist(['wanted', 'ready', 'refused', 'conflict', 'removed']),
  reason: v.nullable(v.string()),
  since: v.nullable(v.number()),
  tickets: v.array(signed),
  /** A folder that sync has placed is at the path, possibly of an earlier version. */
  isPlaced: v.boolean(),
  /** All pieces of `id` can be read. */
  isComplete: v.boolean(),
  /** A container or a keep list names it. */
  isUrgent: v.boolean(),
  ...health,
});

/** `ShareView` describes the fields. */
export const storedShare = v.object({
  name: v.string(),
  directory: v.nullable(v.string()),
  freeBytes: v.nullable(v.number()),
  keepFreeBytes: v.exactOptional(v.number()),
  keepsAccepted: mark,
  problems: texts,
  images: v.array(storedImage),
});

const survey = v.object({
  shares: v.array(storedShare),
  /** For each ticket of the request: why it was refused, or null. */
  refusals: v.array(v.nullable(v.string())),
  /** The survey must be repeated when these files or folders change, or after `againMs`. */
  watch: texts,
  againMs: v.nullable(v.number()),
});

export const needs = v.object({
  kind: v.literal('needs'),
  pieces: v.number(),
  /** Each has a `piece` and its `only`. */
  missing: v.array(v.tuple([v.number(), v.nullable(numbers)])),
  missingBytes: v.number(),
  reusedBytes: v.number(),
  /** The missing pieces of which `find` may have parts. */
  similar: v.exactOptional(numbers),
});

export const noIndex = v.object({ kind: v.literal('no-index'), bases });

export const obstacle = v.object({ kind: v.picklist(['disk', 'refused']), reason: v.string() });

const verdict = v.variant('kind', [v.object({ kind: v.picklist(['done', 'wrong']) }), obstacle]);

const verification = v.object({
  path: v.string(),
  /**
   * Which files of a large image are hashed. `changed`: those whose inode has changed. `in-use`: the same, but shortly after
   * the last verification only those with another modification time. Once a day, each depth hashes all files.
   */
  depth: v.picklist(['in-use', 'changed', 'whole']),
  /** Limits the wait for these hashes, but not for the comparison of names and attributes. */
  waitMs: v.exactOptional(v.number()),
});

const verified = v.object({
  damage: v.nullable(v.string()),
  /** False: the placer is still hashing. */
  isComplete: v.boolean(),
});

const cleanLine = schemaOf<CleanLine>()(
  v.object({ path: v.string(), action: v.picklist(['keep', 'remove']), reason: v.string() }),
);

/** They come from shared records, and an invalid one must not keep the others from counting. */
const grants = v.array(v.unknown());

/** The placer trusts none of these requests. */
export const placerMessages = {
  /**
   * Reads configs and folders again, stores valid tickets and applies the retention rules.
   * `isQuick`: no watched file has changed, so only the tickets need work. `isAfterChange`: only a watched file has
   * caused the request, so a large share may postpone its retention rules.
   */
  survey: [v.object({ tickets: v.array(signed), grants, isQuick: option, isAfterChange: option }), survey],
  admit: [v.object({ ...submission.entries, grants }), decision],
  clean: [v.object({ plan: v.boolean() }), v.object({ lines: v.array(cleanLine) })],
  /** A damaged image becomes `wanted`. */
  verify: [verification, verified],
  storeIndex: [v.object({ ...imageRef.entries, ...indexData.entries }), verdict],
  begin: [imageRef, v.variant('kind', [needs, noIndex, obstacle])],
  /** The request has an outline. The reply has the parts of it that the node has, as bits in base64, and their bytes. */
  find: [imageData, v.object({ found: v.string(), data })],
  write: [v.object({ ...pieceRef.entries, data }), verdict],
  finish: [imageRef, v.variant('kind', [v.object({ kind: v.literal('done') }), obstacle])],
  index: senderMessages.index,
  piece: [pieceRef, v.object({ data })],
} as const;
