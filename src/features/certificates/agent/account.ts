import { createECDH, createHash, createPrivateKey, hkdfSync, type KeyObject } from 'node:crypto';

export interface Account {
  readonly key: KeyObject;
  readonly jwk: Readonly<Record<string, string>>;
  /** RFC 7638. A challenge is answered with its token, a dot and this. */
  readonly thumbprint: string;
}

/**
 * Derives the ACME account from the cluster key. All hosts thus have the same account before the first order, and two
 * leaders cannot create different ones.
 */
export function accountOf(clusterKey: Uint8Array): Account {
  const secret = Buffer.from(hkdfSync('sha256', clusterKey, '', 'stellwerk acme account 1', 32));
  // The number must be less than the order of the curve.
  secret.writeUInt8(secret.readUInt8(0) & 0x7f);
  const curve = createECDH('prime256v1');
  curve.setPrivateKey(secret);
  const point = curve.getPublicKey();
  // The thumbprint needs the members in alphabetical order.
  const jwk = { crv: 'P-256', kty: 'EC', x: point.toString('base64url', 1, 33), y: point.toString('base64url', 33) };
  return {
    key: createPrivateKey({ format: 'jwk', key: { ...jwk, d: secret.toString('base64url') } }),
    jwk,
    thumbprint: createHash('sha256').update(JSON.stringify(jwk)).digest('base64url'),
  };
}
