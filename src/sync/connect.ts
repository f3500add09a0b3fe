import { connect, type TLSSocket } from 'node:tls';
import { splitAddr } from '../base/address.ts';
import { tlsClientOptions } from '../http/peers/peer-tls.ts';

/** Larger than a TLS record. */
const buffer = Buffer.allocUnsafeSlow(32 * 1024);

/**
 * Connects to a mover. The key is the cluster key, or the secret of an upload. The bytes of a `data` event are valid
 * only during the event, which is enough for a Channel.
 */
export function connectMover(addr: string, key: Uint8Array): TLSSocket {
  const callback = (length: number): boolean => socket.emit('data', buffer.subarray(0, length));
  const options = { ...splitAddr(addr), ...tlsClientOptions(key), onread: { buffer, callback } };
  const socket: TLSSocket = connect(options).setNoDelay(true);
  return socket;
}
