import type { ElectionPacket } from './election/message.ts';
import type { GossipPacket } from './gossip/message.ts';

/** All messages between nodes. */
export type Packet = GossipPacket | ElectionPacket;
