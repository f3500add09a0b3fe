import { createHash } from 'node:crypto';
import type { Packet } from '../packet.ts';

/** A packet with the data that protects it from being replayed. */
export interface Envelope {
  /** Node id of the sender. */
  readonly sender: string;
  /** Number of the sender's start; increases with each start. */
  readonly life: number;
  /** Increases with each datagram of one life. */
  readonly counter: number;
  /** The datacenterHash() of the sender. Absent: its data centre has no name. */
  readonly datacenter?: number | undefined;
  readonly packet: Packet;
}

/** Never 0, which means "absent" on the wire. */
export function datacenterHash(name: string): number {
  return createHash('sha256').update(name).digest().readUInt32BE() || 1;
}
