// The kinds of keys that may sign uploads and log in: Ed25519 (RFC 8709), ECDSA (RFC 5656) and RSA (RFC 8332).
import { createPublicKey, type JsonWebKey, type KeyObject, verify } from 'node:crypto';
import { Packed, pack } from './packed.ts';
import { blobOf, keyBytes, keyText, keyType } from './public-key.ts';

const curves: Readonly<Record<string, { readonly crv: string; readonly bytes: number; readonly hash: string }>> = {
  'ecdsa-sha2-nistp256': { crv: 'P-256', bytes: 32, hash: 'sha256' },
  'ecdsa-sha2-nistp384': { crv: 'P-384', bytes: 48, hash: 'sha384' },
  'ecdsa-sha2-nistp521': { crv: 'P-521', bytes: 66, hash: 'sha512' },
};
const rsaType = 'ssh-rsa';
/** SHA-1 is not accepted. */
const rsaHashes: Readonly<Record<string, string>> = { 'rsa-sha2-256': 'sha256', 'rsa-sha2-512': 'sha512' };
/** Shorter keys are weak, and the signatures of longer ones exceed the size of a ticket. */
const rsaBits = { min: 2048, max: 8192 };

export const signingKeyTypes: readonly string[] = [keyType, ...Object.keys(curves), rsaType];
export const signingKeyRule = `an Ed25519 key, an ECDSA key, or an RSA key of ${rsaBits.min} to ${rsaBits.max} bits`;

export interface SigningKey {
  readonly type: string;
  /** The form in which keys are compared and stored; see `blobOf`. */
  readonly text: string;
  /** `algorithm` and `value` are the two fields of an SSH signature. */
  verifies(message: Buffer, algorithm: string, value: Buffer): boolean;
}

/** Reads `TYPE BASE64 COMMENT`, as in a .pub file. */
export function parseSigningKey(line: string): SigningKey | { readonly problem: string } {
  const [type = '', base64 = ''] = line.trim().split(/\s+/);
  if (type.startsWith('-----BEGIN'))
    return { problem: 'not in the format of OpenSSH; expected the .pub file of a key' };
  if (!signingKeyTypes.includes(type))
    return { problem: `${JSON.stringify(type.slice(0, 40))}; expected ${signingKeyRule}` };
  const key = signingKeyOf(Buffer.from(base64, 'base64'));
  if (key?.type === type) return key;
  return {
    problem: `a damaged public key${type === rsaType ? `, or one of another size; expected ${signingKeyRule}` : ''}`,
  };
}

/** Null: `text` is not the stored form of a usable key. */
export function storedKey(text: string): SigningKey | null {
  const key = signingKeyOf(blobOf(text));
  return key?.text === text ? key : null;
}

/** Reads a key in the wire format. Each key has one valid encoding, so that equal keys have equal texts. */
export function signingKeyOf(blob: Buffer): SigningKey | null {
  const packed = new Packed(blob);
  const [name, first, second] = [packed.string(), packed.string(), packed.string()];
  if (name === null || first === null || !pack(name, first, ...(second ? [second] : [])).equals(blob)) return null;
  const type = name.toString('latin1');
  if (type === keyType) return second === null && first.length === keyBytes ? ed25519Key(first) : null;
  if (second === null || !signingKeyTypes.includes(type)) return null;
  const verifies = type === rsaType ? rsaCheck(first, second) : ecdsaCheck(type, first, second);
  return verifies && { type, text: keyText(blob), verifies };
}

type Check = SigningKey['verifies'];

function ed25519Key(point: Buffer): SigningKey {
  const text = keyText(point);
  const verifies: Check = (message, algorithm, value) =>
    algorithm === keyType && isValid({ kty: 'OKP', crv: 'Ed25519', x: text }, null, message, value);
  return { type: keyType, text, verifies };
}

function rsaCheck(exponent: Buffer, modulus: Buffer): Check | null {
  const [e, n] = [magnitude(exponent), magnitude(modulus)];
  if (e === null || n === null || e.length > 8) return null;
  const bits = 8 * n.length + 24 - Math.clz32(n[0] ?? 0);
  if (bits < rsaBits.min || bits > rsaBits.max) return null;
  return (message, algorithm, value) =>
    Object.hasOwn(rsaHashes, algorithm) &&
    isValid({ kty: 'RSA', e: keyText(e), n: keyText(n) }, rsaHashes[algorithm] ?? null, message, value);
}

function ecdsaCheck(type: string, curveName: Buffer, point: Buffer): Check | null {
  const curve = curves[type];
  if (curve === undefined || type !== `ecdsa-sha2-${curveName.toString('latin1')}`) return null;
  const { crv, bytes, hash } = curve;
  if (point.length !== 1 + 2 * bytes || point[0] !== 4) return null;
  const key = { kty: 'EC', crv, x: keyText(point.subarray(1, 1 + bytes)), y: keyText(point.subarray(1 + bytes)) };
  return (message, algorithm, value) => {
    const packed = new Packed(value);
    const [r, s] = [packed.string(), packed.string()];
    if (algorithm !== type || r === null || s === null || !pack(r, s).equals(value)) return false;
    const halves = [r, s].map(magnitude).flatMap((each) => {
      return each === null || each.length > bytes ? [] : Buffer.concat([Buffer.alloc(bytes - each.length), each]);
    });
    return halves.length === 2 && isValid(key, hash, message, Buffer.concat(halves));
  };
}

/** The bytes of a positive mpint (RFC 4251, section 5). Null: it is not positive, or not in its shortest form. */
function magnitude(mpint: Buffer): Buffer | null {
  const [first = 0, second = 0] = mpint;
  if (first === 0) return second >= 0x80 ? mpint.subarray(1) : null;
  return first < 0x80 ? mpint : null;
}

function isValid(jwk: JsonWebKey, hash: string | null, message: Buffer, value: Buffer): boolean {
  try {
    const key: KeyObject = createPublicKey({ key: jwk, format: 'jwk' });
    return verify(hash, message, { key, dsaEncoding: 'ieee-p1363' }, value);
  } catch {
    // For example, the point is not on the curve.
    return false;
  }
}
