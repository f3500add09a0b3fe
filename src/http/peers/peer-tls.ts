import { constants, hkdfSync } from 'node:crypto';
import { type ConnectionOptions, createSecureContext, type SecureContext, type TlsOptions } from 'node:tls';

/** The state of the port at which an agent accepts TLS from others, as /status shows it. */
export interface PeerTlsPort {
  /** Null: closed. */
  readonly port: number | null;
  /** Why it is closed although it should be open. */
  readonly problem: string | null;
}

/** Peers find the port by this rule, so that nothing needs to be configured. Null: there is no such port. */
export function tlsPortOf(agentPort: number): number | null {
  return agentPort + 2 > 65_535 ? null : agentPort + 2;
}

interface SharedKey {
  /** Tells the other side which of its keys to use. Says nothing about the key. */
  readonly identity: string;
  readonly psk: Buffer;
}

/**
 * TLS 1.3 with a pre-shared key and an ephemeral key exchange. So recorded traffic stays secret even if the cluster key
 * becomes known later, and there are no certificates that expire. OpenSSL allows such keys only with this hash.
 */
const protocol = {
  minVersion: 'TLSv1.3',
  maxVersion: 'TLSv1.3',
  ciphers: 'TLS_AES_128_GCM_SHA256',
  // All supported versions of Node.js have it. Their defaults differ, and some are slow.
  ecdhCurve: 'X25519',
  // Without it, Node.js parses its built-in certificates, which takes a tenth of the start of an agent.
  ca: [],
} satisfies TlsOptions;

function derive(key: Uint8Array, purpose: string, bytes: number): Buffer {
  return Buffer.from(hkdfSync('sha256', key, '', `stellwerk peer tls 1 ${purpose}`, bytes));
}

export function sharedKey(key: Uint8Array): SharedKey {
  return { identity: derive(key, 'identity', 16).toString('hex'), psk: derive(key, 'key', 32) };
}

/** Accepts all keys of the cluster. */
export function tlsServerOptions(keys: readonly Uint8Array[]): TlsOptions {
  const known = new Map(keys.map(sharedKey).map(({ identity, psk }) => [identity, psk]));
  return {
    ...protocol,
    // A resumed session would outlive the removal of its key.
    secureOptions: constants.SSL_OP_NO_TICKET,
    handshakeTimeout: 10_000,
    pskCallback: (_socket, identity) => known.get(identity) ?? null,
  };
}

/** Does not depend on the key, so all connections share it. */
let clientContext: SecureContext | undefined;

/** Uses the first key of the cluster, which also signs the requests. The first call takes a megabyte. */
export function tlsClientOptions(key: Uint8Array): ConnectionOptions {
  const { identity, psk } = sharedKey(key);
  clientContext ??= createSecureContext(protocol);
  return {
    secureContext: clientContext,
    // Explicit, because an environment variable can change the default.
    rejectUnauthorized: true,
    pskCallback: () => ({ identity, psk }),
    // Called only if the server has sent a certificate instead of using the key.
    checkServerIdentity: () => new Error('it does not have the cluster key'),
  };
}
