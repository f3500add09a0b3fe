import type { Signed } from '../ssh/signature.ts';
import type { CleanLine, ClusterImage, ImageState, ImageView, ShareView, SyncView, Transfers } from './api.ts';
import type { Selection } from './holders.ts';
import { maxIndexBytes } from './trust/ticket.ts';

/** The messages between uploader, movers and placer (channel.ts). Fields and methods are only ever added. */

export type Nothing = Record<never, never>;

/** Enough for a piece and for the state of an image on a thousand nodes. */
export const maxNetworkBytes = 2 * 1024 * 1024;
export const maxLocalBytes = maxIndexBytes + maxNetworkBytes;

export interface ImageRef {
  readonly path: string;
  readonly id: string;
}

export interface PieceRef extends ImageRef {
  readonly piece: number;
  /** Positions of chunks within the piece; null: all. */
  readonly only: readonly number[] | null;
}

export interface PieceRequest extends PieceRef {
  /**
   * Asks for an excerpt (image/excerpts.ts): for each outline that the node has got, the parts that it has, as bits in
   * base64.
   */
  readonly found?: readonly string[];
}

export interface Data {
  readonly data: Buffer;
}

/** The parts of an outline that a node has, as bits in base64, and their bytes. */
export interface Found extends Data {
  readonly found: string;
}

export interface IndexRequest extends ImageRef {
  /** Ids of indexes that the node has. */
  readonly bases?: readonly string[];
}

export interface IndexData extends Data {
  /** With it, `data` is the difference from the index with this id (image/difference.ts). */
  readonly base?: string;
}

/** Peers and uploaders answer these. */
export type SourceProtocol = {
  /** The reply is deflated. */
  index: [IndexRequest, IndexData];
  /** `data`: the wanted pieces as bits. The source waits briefly until it has some of them. */
  offer: [ImageRef & Data, { readonly pieces: readonly number[] }];
  /** Only the preceding release reads `isExcerpt`. */
  piece: [PieceRequest, Data & { readonly deflated?: boolean; readonly isExcerpt?: boolean }];
};

/** What the digest in a node's gossip record stands for. */
export interface Catalog {
  /** Name of the share, and digest of its tickets. */
  readonly shares: readonly (readonly [string, string])[];
  /** Paths of the placed images. */
  readonly ready: readonly string[];
  /** Those of the share of a selection. They are not in `ready`. */
  readonly held?: readonly string[];
}

export interface Report {
  /** Null: the node does not have the share. */
  readonly image: ImageView | null;
  /** Pieces of the requested image: bits in base64, or true for all. */
  readonly pieces: string | true;
  /** Number of pieces of the image; absent or 0 unless the node is fetching them. */
  readonly count?: number;
  /** Whether the node is sure that it has placed nothing at the path. Absent: it has not answered. */
  readonly isVacant?: boolean;
}

export type PeerProtocol = SourceProtocol & {
  /** mover/catalog.ts describes the fields. */
  catalog: [{ readonly known: string }, Catalog & { readonly isAsKnown?: true }];
  tickets: [{ readonly share: string }, { readonly tickets: readonly Signed[] }];
  /** Also delivers the ticket. The reply waits up to `waitMs` while the node works on the image. */
  report: [{ readonly ticket: Signed } & Partial<Inquiry>, Report];
  /** Tells the leader a new digest sooner than gossip does. */
  announce: [Pick<Peer, 'host' | 'digest'>, Nothing];
  /** Returns a secret with which the asker forwards an upload. Fails if the node cannot take the image. */
  invite: [{ readonly ticket: Signed }, { readonly secret: string }];
  /** Starts the placer, because an upload will follow. */
  wake: [Nothing, Nothing];
};

export interface Inquiry {
  /** How long the answer may wait for the image. */
  readonly waitMs: number;
  /** Somebody only looks at the image. Otherwise an uploader asks. */
  readonly isQuery: boolean;
}

/** What an uploader asks its node. Each reply but the first waits briefly while nodes work on the image. */
export type UploadProtocol = { progress: [Nothing, ClusterImage] };

export interface Submission {
  readonly ticket: Signed;
  /** Only the key with this name is accepted; null: any key of the share. */
  readonly as: string | null;
}

export interface SyncRefusal {
  readonly kind: 'refused';
  readonly error: string;
  /** Another key could avoid it. */
  readonly code?: 'key';
  /** The path belongs to an upload that no node has completed. The uploader may remove it and try again. */
  readonly isUnfinished?: boolean;
}

export interface Accepted {
  readonly kind: 'accepted';
  readonly signer: string;
}

export type Admission = SyncRefusal | (Accepted & { readonly port: number; readonly secret: string });

export interface StoredImage extends Omit<ImageView, 'percent' | 'rate' | 'since'> {
  readonly state: Extract<ImageState, 'wanted' | 'ready' | 'refused' | 'conflict' | 'removed'>;
  readonly since: number | null;
  readonly indexBytes: number;
  readonly tickets: readonly Signed[];
  /** A folder that sync has placed is at the path, possibly of an earlier version. */
  readonly isPlaced: boolean;
  /** All pieces of `id` can be read. */
  readonly isComplete: boolean;
  /** A container or a keep list names it. */
  readonly isUrgent: boolean;
}

export interface StoredShare extends Omit<ShareView, 'images'> {
  readonly images: readonly StoredImage[];
}

export interface Survey {
  readonly shares: readonly StoredShare[];
  /** For each ticket of the request: why it was refused, or null. */
  readonly refusals: readonly (string | null)[];
  /** The survey must be repeated when these files or folders change, or after `againMs`. */
  readonly watch: readonly string[];
  readonly againMs: number | null;
}

export interface Needs {
  readonly kind: 'needs';
  readonly pieces: number;
  readonly missing: readonly (readonly [piece: number, only: readonly number[] | null])[];
  readonly missingBytes: number;
  readonly reusedBytes: number;
  /** The missing pieces of which `find` may have parts. */
  readonly similar?: readonly number[];
}

export interface NoIndex extends Pick<IndexRequest, 'bases'> {
  readonly kind: 'no-index';
}

export interface Verification {
  readonly path: string;
  /**
   * Which files of a large image are hashed. `changed`: those whose inode has changed. `in-use`: the same, but shortly after
   * the last verification only those with another modification time. Once a day, each depth hashes all files.
   */
  readonly depth: 'in-use' | 'changed' | 'whole';
  /** Limits the wait for these hashes, but not for the comparison of names and attributes. */
  readonly waitMs?: number;
}

export interface Verified {
  readonly damage: string | null;
  /** False: the placer is still hashing. */
  readonly isComplete: boolean;
}

/** The placer trusts none of these requests. */
export type PlacerProtocol = {
  /**
   * Reads configs and folders again, stores valid tickets and applies the retention rules.
   * `isQuick`: no watched file has changed, so only the tickets need work. `isAfterChange`: only a watched file has
   * caused the request, so a large share may postpone its retention rules.
   */
  survey: [
    {
      readonly tickets: readonly Signed[];
      readonly grants: readonly unknown[];
      readonly isQuick?: boolean;
      readonly isAfterChange?: boolean;
    },
    Survey,
  ];
  admit: [Submission & { readonly grants: readonly unknown[] }, Accepted | SyncRefusal];
  clean: [{ readonly plan: boolean }, { readonly lines: readonly CleanLine[] }];
  /** A damaged image becomes `wanted`. */
  verify: [Verification, Verified];
  storeIndex: [ImageRef & IndexData, Verdict];
  begin: [ImageRef, Needs | NoIndex | Obstacle];
  /** `data`: an outline. */
  find: [ImageRef & Data, Found];
  write: [PieceRef & Data, Verdict];
  finish: [ImageRef, { readonly kind: 'done' } | Obstacle];
  index: SourceProtocol['index'];
  piece: [PieceRef, Data];
};

export interface Obstacle {
  readonly kind: 'disk' | 'refused';
  readonly reason: string;
}

export type Verdict = { readonly kind: 'done' | 'wrong' } | Obstacle;

export interface Peer {
  readonly host: string;
  /** "ip:port" of its mover. */
  readonly addr: string;
  /** Digest of its catalog. */
  readonly digest: string;
  readonly isLeader: boolean;
}

export interface Counts {
  bytes_received: number;
  bytes_sent: number;
  bytes_reused: number;
  chunks_refused: number;
  disk_waits: number;
}

export function noCounts(): Counts {
  return { bytes_received: 0, bytes_sent: 0, bytes_reused: 0, chunks_refused: 0, disk_waits: 0 };
}

/** The mover sends the changed fields to the agent's control loop. The others keep their identity there. */
export interface Summary extends SyncView, Transfers {
  /** Null until the placer has answered. */
  readonly digest: string | null;
  /** Paths of placed images by host name. */
  readonly ready: Readonly<Record<string, readonly string[]>>;
  readonly counts: Counts;
}

export type MoverProtocol = {
  peers: [{ readonly peers: readonly Peer[] }, Nothing];
  /** Also starts a survey. */
  grants: [{ readonly grants: readonly unknown[] }, Nothing];
  select: [{ readonly selection: Selection | null }, Nothing];
  wake: PeerProtocol['wake'];
  tickets: PeerProtocol['tickets'];
  /** `absent` names the nodes of the cluster that cannot be asked. */
  submit: [Submission & { readonly absent: readonly string[] }, Admission];
  image: [{ readonly path: string }, { readonly image: ClusterImage | null }];
  clean: PlacerProtocol['clean'];
  verify: PlacerProtocol['verify'];
  index: PlacerProtocol['index'];
  piece: PlacerProtocol['piece'];
  stop: [Nothing, Nothing];
};

export type AgentProtocol = { summary: [Partial<Summary>, Nothing] };

/** Where the placer finds its configuration. */
export interface PlacerSettings {
  readonly syncDir: string;
  readonly lithosMaster: string;
  readonly clusterName: string;
}

export interface MoverSettings extends PlacerSettings {
  readonly hostname: string;
  readonly hosts: readonly string[];
  readonly port: number;
  readonly keys: readonly Uint8Array[];
  /** Bytes per second to peers; null: no limit. */
  readonly upRate: number | null;
  /** Null: the placer runs as a child of the agent. */
  readonly placerSocket: string | null;
}
