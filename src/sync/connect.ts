import { type ConnectionOptions, connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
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
  const options = { ...splitAddr(addr), ...clientOptions(key), onread: { buffer, callback } };
  const socket: TLSSocket = connect(options).setNoDelay(true);
  return socket;
}

let secureContext: SecureContext | undefined;

/** The context does not depend on the key. The empty `ca` avoids parsing the built-in certificates. */
function clientOptions(key: Uint8Array): ConnectionOptions {
  const options = tlsClientOptions(key);
  secureContext ??= createSecureContext({ ...options, ca: [] });
  return { ...options, secureContext };
}
