import { createCipheriv, createDecipheriv, randomBytes, scryptSync } from 'node:crypto';
import { Transform, type TransformCallback } from 'node:stream';

/**
 * An encrypted backup: this line, 16 bytes of salt, 12 bytes of nonce, the data with AES-256-GCM, 16 bytes of tag. The
 * key is made from the passphrase by scrypt with N = 2^17, r = 8, p = 1.
 */
const magic = Buffer.from('stellwerk backup, encrypted 1\n');
const saltBytes = 16;
const nonceBytes = 12;
const tagBytes = 16;
const headBytes = magic.length + saltBytes + nonceBytes;

export function isEncrypted(start: Buffer): boolean {
  return start.subarray(0, magic.length).equals(magic);
}

function keyOf(passphrase: string, salt: Buffer): Buffer {
  return scryptSync(passphrase.normalize('NFKC'), salt, 32, { N: 2 ** 17, r: 8, p: 1, maxmem: 256 * 1024 * 1024 });
}

export function encrypting(passphrase: string): Transform {
  const head = Buffer.concat([magic, randomBytes(saltBytes + nonceBytes)]);
  const salt = head.subarray(magic.length, magic.length + saltBytes);
  const cipher = createCipheriv('aes-256-gcm', keyOf(passphrase, salt), head.subarray(magic.length + saltBytes));
  cipher.setAAD(head);
  const stream = new Transform({
    transform: (chunk: Buffer, _encoding, done) => done(null, cipher.update(chunk)),
    flush(done) {
      const rest = cipher.final();
      done(null, Buffer.concat([rest, cipher.getAuthTag()]));
    },
  });
  stream.push(head);
  return stream;
}

/** Fails at the end of the data if the passphrase is wrong or the data was changed. */
export function decrypting(passphrase: string): Transform {
  let decipher: ReturnType<typeof createDecipheriv> | null = null;
  /** Input not yet decrypted. Its last bytes are the tag. */
  let rest = Buffer.alloc(0);
  const wrong = (): Error => new Error('the passphrase is wrong, or the file is damaged');
  return new Transform({
    transform(chunk: Buffer, _encoding, done: TransformCallback) {
      rest = Buffer.concat([rest, chunk]);
      if (decipher === null) {
        if (rest.length < headBytes) return done();
        const head = rest.subarray(0, headBytes);
        const salt = head.subarray(magic.length, magic.length + saltBytes);
        const made = createDecipheriv('aes-256-gcm', keyOf(passphrase, salt), head.subarray(headBytes - nonceBytes));
        made.setAAD(head);
        decipher = made;
        rest = rest.subarray(headBytes);
      }
      const ready = rest.length - tagBytes;
      if (ready <= 0) return done();
      const plain = decipher.update(rest.subarray(0, ready));
      rest = rest.subarray(ready);
      return done(null, plain);
    },
    flush(done) {
      try {
        if (decipher === null || rest.length !== tagBytes) throw wrong();
        (decipher as unknown as { setAuthTag(tag: Buffer): void }).setAuthTag(rest);
        done(null, decipher.final());
      } catch {
        done(wrong());
      }
    },
  });
}
