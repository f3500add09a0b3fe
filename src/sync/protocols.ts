// The types of the messages in messages.ts, and the protocols between the agent and the thread of its mover.
import type { Parsed } from '../base/schema.ts';
import type { ClusterImage, SyncView, Transfers } from './api.ts';
import type { ProtocolOf } from './channel.ts';
import type { Selection } from './holders.ts';
import type * as messages from './messages.ts';
import { maxIndexBytes } from './trust/ticket.ts';

export type Nothing = Record<never, never>;

/** Enough for a piece and for the state of an image on a thousand nodes. */
export const maxNetworkBytes = 2 * 1024 * 1024;
export const maxLocalBytes = maxIndexBytes + maxNetworkBytes;

export type SourceProtocol = ProtocolOf<typeof messages.sourceMessages>;
export type PeerProtocol = ProtocolOf<typeof messages.peerMessages>;
/** What an uploader asks its node. */
export type UploadProtocol = Pick<ProtocolOf<typeof messages.uploadMessages>, 'progress'>;
export type PlacerProtocol = ProtocolOf<typeof messages.placerMessages>;

export type ImageRef = Parsed<typeof messages.imageRef>;
export type PieceRef = Parsed<typeof messages.pieceRef>;
export type PieceRequest = Parsed<typeof messages.pieceRequest>;
export type Data = PlacerProtocol['piece'][1];
export type Found = PlacerProtocol['find'][1];
export type IndexRequest = SourceProtocol['index'][0];
export type IndexData = SourceProtocol['index'][1];

export type Catalog = Parsed<typeof messages.catalog>;
export type Inquiry = Parsed<typeof messages.inquiry>;
export type Report = PeerProtocol['report'][1];

export type Submission = Parsed<typeof messages.submission>;
export type SyncRefusal = Parsed<typeof messages.syncRefusal>;
export type Accepted = Parsed<typeof messages.accepted>;
export type Admission = SyncRefusal | Parsed<typeof messages.invitation>;

export type StoredImage = Parsed<typeof messages.storedImage>;
export type StoredShare = Parsed<typeof messages.storedShare>;
export type Survey = PlacerProtocol['survey'][1];
export type Needs = Parsed<typeof messages.needs>;
export type NoIndex = Parsed<typeof messages.noIndex>;
export type Obstacle = Parsed<typeof messages.obstacle>;
export type Verdict = PlacerProtocol['write'][1];
export type Verification = PlacerProtocol['verify'][0];
export type Verified = PlacerProtocol['verify'][1];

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
