import type { Packet } from '../packet.ts';

/** A packet with the data that protects it from being replayed. */
export interface Envelope {
  /** Node id of the sender. */
  readonly sender: string;
  /** Number of the sender's start; increases with each start. */
  readonly life: number;
  /** Increases with each datagram of one life. */
  readonly counter: number;
  readonly packet: Packet;
}
