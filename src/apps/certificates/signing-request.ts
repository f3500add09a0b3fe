import { createPublicKey, generateKeyPairSync, sign } from 'node:crypto';

const tags = { integer: 2, bits: 3, octets: 4, oid: 6, sequence: 0x30, set: 0x31, dnsName: 0x82, attributes: 0xa0 };
const oids = { extensionRequest: '2a864886f70d01090e', subjectAltName: '551d11', ecdsaWithSha256: '2a8648ce3d040302' };

/** In PEM. */
export function newKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** A PKCS #10 request (RFC 2986) in DER for a key of newKey(). The subject is empty, since it cannot hold long names. */
export function signingRequest(domain: string, key: string): Buffer {
  const names = der('sequence', der('dnsName', Buffer.from(domain)));
  const extensions = der('sequence', der('sequence', oid('subjectAltName'), der('octets', names)));
  const content = der(
    'sequence',
    der('integer', Buffer.of(0)),
    der('sequence'),
    createPublicKey(key).export({ type: 'spki', format: 'der' }),
    der('attributes', der('sequence', oid('extensionRequest'), der('set', extensions))),
  );
  const signature = der('bits', Buffer.of(0), sign('sha256', content, key));
  return der('sequence', content, der('sequence', oid('ecdsaWithSha256')), signature);
}

function oid(name: keyof typeof oids): Buffer {
  return der('oid', Buffer.from(oids[name], 'hex'));
}

function der(tag: keyof typeof tags, ...parts: readonly Buffer[]): Buffer {
  const size = parts.reduce((sum, part) => sum + part.length, 0);
  const length = size < 0x80 ? [size] : size < 0x100 ? [0x81, size] : [0x82, size >> 8, size & 0xff];
  return Buffer.concat([Buffer.of(tags[tag], ...length), ...parts]);
}
