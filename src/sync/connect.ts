import { connect, type TLSSocket } from 'node:tls';
import { splitAddr } from '../base/address.ts';
import { tlsClientOptions } from '../http/peer-tls.ts';

/** Connects to a mover. The key is the cluster key, or the secret of an upload. */
export function connectMover(addr: string, key: Uint8Array): TLSSocket {
  return connect({ ...splitAddr(addr), ...tlsClientOptions(key) }).setNoDelay(true);
}
