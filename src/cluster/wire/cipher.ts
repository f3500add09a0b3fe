import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  randomBytes,
  randomFillSync,
} from 'node:crypto';

/**
 * Encrypts datagrams with AES-256-GCM: head | salt (8) | nonce (12) | ciphertext | tag (16). The head is authenticated.
 *
 * One key may encrypt only 2^32 messages with random nonces (NIST SP 800-38D, section 8.3), and a large cluster sends
 * that many within weeks. So each sender derives its own key from the cluster key and a random salt, and renews the salt
 * long before that limit. A counter as nonce would repeat if a virtual machine were resumed twice from one snapshot.
 */
export interface DatagramCipher {
  /** Uses the first key. */
  encrypt(body: Uint8Array): Uint8Array;
  /** The caller has checked the head and the length. Null: encrypted with none of the keys, or damaged. */
  decrypt(datagram: Uint8Array): Uint8Array | null;
}

const algorithm = 'aes-256-gcm';
const saltBytes = 8;
const nonceBytes = 12;
const tagBytes = 16;
const datagramsPerSalt = 2 ** 24;
/** Twice the largest expected cluster. Only holders of the key can add an entry. */
const maxSenders = 2_000;

/** What the cipher adds to head and body. */
export const cipherBytes = saltBytes + nonceBytes + tagBytes;

export function createCipher(
  head: Uint8Array,
  clusterName: string,
  keys: readonly [Uint8Array, ...Uint8Array[]],
  perSalt = datagramsPerSalt,
): DatagramCipher {
  const nonceAt = head.length + saltBytes;
  const bodyAt = nonceAt + nonceBytes;
  // HKDF limits its label to 1024 bytes, so the name is part of the salt.
  const derive = (key: Uint8Array, salt: Uint8Array): KeyObject => {
    const named = Buffer.concat([salt, Buffer.from(clusterName)]);
    return createSecretKey(Buffer.from(hkdfSync('sha256', key, named, 'stellwerk packets 2', 32)));
  };
  const fresh = (): { readonly salt: Buffer; readonly key: KeyObject; used: number } => {
    const salt = randomBytes(saltBytes);
    return { salt, key: derive(keys[0], salt), used: 0 };
  };
  let own = fresh();
  /** The keys of other senders by their salts, because deriving costs more than decrypting. */
  const senders = new Map<string, KeyObject>();

  const decryptWith = (key: KeyObject, datagram: Uint8Array): Buffer | null => {
    const tagAt = datagram.length - tagBytes;
    const decipher = createDecipheriv(algorithm, key, datagram.subarray(nonceAt, bodyAt), { authTagLength: tagBytes });
    decipher.setAAD(head).setAuthTag(datagram.subarray(tagAt));
    const body = decipher.update(datagram.subarray(bodyAt, tagAt));
    try {
      decipher.final();
      return body;
    } catch {
      return null;
    }
  };

  return {
    encrypt(body) {
      if (own.used >= perSalt) own = fresh();
      own.used += 1;
      const nonce = randomFillSync(Buffer.allocUnsafe(nonceBytes));
      const cipher = createCipheriv(algorithm, own.key, nonce).setAAD(head);
      return Buffer.concat([head, own.salt, nonce, cipher.update(body), cipher.final(), cipher.getAuthTag()]);
    },
    decrypt(datagram) {
      const salt = Buffer.from(datagram.subarray(head.length, nonceAt));
      const name = salt.toString('latin1');
      const known = senders.get(name);
      if (known !== undefined) return decryptWith(known, datagram);
      // While keys are being changed, some nodes use the new key and others the old one.
      for (const each of keys) {
        const key = derive(each, salt);
        const body = decryptWith(key, datagram);
        if (body === null) continue;
        if (senders.size >= maxSenders) senders.clear();
        senders.set(name, key);
        return body;
      }
      return null;
    },
  };
}
