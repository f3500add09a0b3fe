import { generateKeyPairSync } from 'node:crypto';
import { closeSync, constants, fstatSync, openSync, readFileSync } from 'node:fs';
import { Packed, pack } from './packed.ts';
import { keyBytes, keyType, publicKeyLine } from './public-key.ts';

/** An ed25519 key pair (RFC 8032): 32 bytes each. */
export interface PrivateKey {
  readonly seed: Uint8Array;
  readonly publicKey: Uint8Array;
  /** The comment given to ssh-keygen. Used only in messages. */
  readonly comment: string;
}

const magic = 'openssh-key-v1\0';
const begin = '-----BEGIN OPENSSH PRIVATE KEY-----';
const end = '-----END OPENSSH PRIVATE KEY-----';
/** Mode bits that must not be set, because other users could read the key. */
const othersBits = 0o7177;
const maxFileBytes = 1_048_576;

/**
 * Reads a file of concatenated OpenSSH private keys (PROTOCOL.key of OpenSSH). The file must belong to root or the
 * current user, and must not be readable by others.
 */
export function readPrivateKeys(file: string): { readonly keys: readonly PrivateKey[] } | { readonly problem: string } {
  const problem = (text: string) => ({ problem: `${file}: ${text}` });
  let fd: number;
  try {
    fd = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    return problem(`cannot be read (${(error as NodeJS.ErrnoException).code})`);
  }
  try {
    const stats = fstatSync(fd);
    if (!stats.isFile() || stats.size > maxFileBytes) return problem('not a regular file of a key');
    if (stats.uid !== 0 && stats.uid !== process.geteuid?.()) {
      return problem(`belongs to uid ${stats.uid}; expected root as the owner: chown 0 ${file}`);
    }
    if ((stats.mode & othersBits) !== 0) {
      return problem(`has mode ${(stats.mode & 0o7777).toString(8)}; expected at most 600: chmod 600 ${file}`);
    }
    const parsed = parsePrivateKeys(readFileSync(fd, 'latin1'));
    return 'problem' in parsed ? problem(parsed.problem) : parsed;
  } catch (error) {
    return problem(`cannot be read (${(error as NodeJS.ErrnoException).code})`);
  } finally {
    closeSync(fd);
  }
}

export function parsePrivateKeys(
  text: string,
): { readonly keys: readonly PrivateKey[] } | { readonly problem: string } {
  const keys: PrivateKey[] = [];
  const blocks = text.split(begin).slice(1);
  if (blocks.length === 0) return { problem: `no ${begin}; expected a key made by ssh-keygen -t ed25519` };
  for (const [index, block] of blocks.entries()) {
    const body = block.split(end);
    const key = body.length < 2 ? `no ${end}` : parseBlock(Buffer.from(body[0] ?? '', 'base64'));
    if (typeof key === 'string') return { problem: `key ${index + 1}: ${key}` };
    keys.push(key);
  }
  return { keys };
}

const truncated = 'it ends too early';

function parseBlock(bytes: Buffer): PrivateKey | string {
  const outer = new Packed(bytes);
  if (!outer.skip(magic)) return 'no OpenSSH private key';
  const [cipher, kdf, kdfOptions, count] = [outer.string(), outer.string(), outer.string(), outer.uint32()];
  const [publicBlock, privateBlock] = [outer.string(), outer.string()];
  if (cipher === null || kdf === null || kdfOptions === null || publicBlock === null || privateBlock === null) {
    return truncated;
  }
  if (cipher.toString('latin1') !== 'none' || kdf.toString('latin1') !== 'none') {
    return 'protected by a passphrase; expected one without: ssh-keygen -p -N "" -f FILE';
  }
  if (count !== 1) return `${count} keys in one block; expected one`;
  const inner = new Packed(privateBlock);
  const [checkA, checkB, type] = [inner.uint32(), inner.uint32(), inner.string()];
  if (type === null) return truncated;
  if (checkA !== checkB) return 'damaged';
  if (type.toString('latin1') !== keyType) return `${printable(type)}; expected ${keyType}`;
  const [publicKey, pair, comment] = [inner.string(), inner.string(), inner.string()];
  if (publicKey === null || pair === null || comment === null) return truncated;
  // The pair consists of the seed and a copy of the public key.
  if (publicKey.length !== keyBytes || pair.length !== 2 * keyBytes || !pair.subarray(keyBytes).equals(publicKey)) {
    return 'damaged';
  }
  return {
    seed: new Uint8Array(pair.subarray(0, keyBytes)),
    publicKey: new Uint8Array(publicKey),
    comment: comment.toString('utf8'),
  };
}

function printable(bytes: Buffer): string {
  return JSON.stringify(bytes.toString('latin1').slice(0, 32));
}

/** A new key pair, and its line for a key file. */
export function generateKey(): PrivateKey & { readonly line: string } {
  const pair = generateKeyPairSync('ed25519', {
    publicKeyEncoding: { type: 'spki', format: 'der' },
    privateKeyEncoding: { type: 'pkcs8', format: 'der' },
  });
  // Both encodings end with the raw key (RFC 8410).
  const [publicKey, seed] = [pair.publicKey.subarray(-32), pair.privateKey.subarray(-32)];
  return { publicKey, seed, comment: '', line: `${publicKeyLine(publicKey)}\n` };
}

/** At least one. `file` is for the error message. */
export function keysOfText(privateText: string, file: string): readonly PrivateKey[] {
  const parsed = parsePrivateKeys(privateText);
  if ('problem' in parsed) throw new Error(`${file}: ${parsed.problem}`);
  return parsed.keys;
}

/** Of the first key in the text. */
export function publicLineOf(privateText: string, file: string): string {
  return publicKeyLine(keysOfText(privateText, file)[0]!.publicKey);
}

/** PROTOCOL.key of OpenSSH, without a passphrase. A host need not have ssh-keygen. */
export function privateKeyText({ seed, publicKey }: PrivateKey): string {
  const checkNumbers = Buffer.alloc(8);
  const body = Buffer.concat([checkNumbers, pack(keyType, publicKey, Buffer.concat([seed, publicKey]), '')]);
  const padding = Uint8Array.from({ length: -body.length & 7 }, (_, index) => index + 1);
  const keyCount = Uint8Array.of(0, 0, 0, 1);
  const bytes = Buffer.concat([
    Buffer.from(magic),
    pack('none', 'none', ''),
    keyCount,
    pack(pack(keyType, publicKey), Buffer.concat([body, padding])),
  ]);
  return `${begin}\n${bytes.toString('base64').replace(/.{1,70}/g, '$&\n')}${end}\n`;
}
