import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { createSecureContext } from 'node:tls';

export interface Bundle {
  /** The chain and the key. */
  readonly pem: string;
  readonly notBefore: number;
  readonly notAfter: number;
}

/** Allows for the clock of the issuer. */
const clockErrorMs = 3_600_000;

/** Throws unless nginx can serve the pair for this domain: one file that it refuses would block all changes. */
export function bundleOf(domain: string, chainText: string, keyText: string, nowMs: number): Bundle {
  const blocks = chainText.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  const chain = explained('the certificate is damaged', () => blocks.map((block) => new X509Certificate(block)));
  const [leaf] = chain;
  if (leaf === undefined) throw new Error('the certificate is not in PEM format');
  const privateKey = explained('the key must be in PEM format, without a passphrase', () =>
    createPrivateKey({ key: keyText, passphrase: '' }),
  );
  if (!leaf.checkPrivateKey(privateKey))
    throw new Error('the key does not belong to the first certificate in the file');
  if (!covers(leaf, domain)) {
    throw new Error(`the certificate is not for ${domain}, but for ${leaf.subjectAltName ?? leaf.subject}`);
  }
  const [notBefore, notAfter] = [Date.parse(leaf.validFrom), Date.parse(leaf.validTo)];
  if (notAfter <= nowMs) throw new Error(`the certificate expired on ${leaf.validTo}`);
  if (notBefore > nowMs + clockErrorMs) throw new Error(`the certificate is not valid before ${leaf.validFrom}`);
  const cert = chain.join('');
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' });
  explained('the certificate is too weak: RSA needs 2048 bits, and signatures need SHA-256', () =>
    createSecureContext({ ciphers: 'DEFAULT:@SECLEVEL=2', cert, key }),
  );
  return { pem: `${cert}${key}`, notBefore, notAfter };
}

function covers(leaf: X509Certificate, domain: string): boolean {
  return (isIP(domain) === 0 ? leaf.checkHost(domain) : leaf.checkIP(domain)) !== undefined;
}

function explained<T>(message: string, attempt: () => T): T {
  try {
    return attempt();
  } catch (cause) {
    throw new Error(message, { cause });
  }
}
