import {
  createCipheriv,
  createDecipheriv,
  createHash,
  createHmac,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  type KeyObject,
  randomBytes,
  timingSafeEqual,
} from 'node:crypto';
import { canonicalJson } from '../../base/canonical-json.ts';
import { type Json, parseJson } from '../../base/json.ts';
import { type Parsed, tryParse } from '../../base/schema.ts';
import { joinAnswerSchema, type joinRequestSchema } from './messages.ts';
import type { Invitation } from './text.ts';

/**
 * How a new host gets the cluster key. Both sides prove that they know the secret of the invitation, and neither sends
 * it. The answer is encrypted with a key from the secret and a fresh X25519 exchange, so that it stays unreadable even
 * if somebody records it and finds the invitation later.
 */
export type JoinRequest = Parsed<typeof joinRequestSchema>;
export type Joining = Pick<JoinRequest, 'hostname' | 'machineId' | 'date'>;
export type JoinAnswer = Parsed<typeof joinAnswerSchema>;

export interface Asking {
  readonly request: JoinRequest;
  /** Null: the answer does not come from a host that knows the secret. */
  open(answer: unknown): Json;
}

const cipher = 'aes-256-gcm';
const nonceBytes = 12;
const tagBytes = 16;
/** The prefix of a 32-byte X25519 key in DER (RFC 8410). */
const derHead = Buffer.from('302a300506032b656e032100', 'hex');

export function askToJoin({ name, secret }: Invitation, joining: Joining): Asking {
  const { publicKey, privateKey } = generateKeyPairSync('x25519');
  const plain = { version: 1, invitation: name, ...joining, point: pointOf(publicKey) } as const;
  const request = { ...plain, mac: macOf(secret, plain) };
  return {
    request,
    open(given) {
      const answer = tryParse(joinAnswerSchema, given);
      if (answer === undefined) return null;
      const sealed = Buffer.from(answer.sealed, 'base64');
      const end = sealed.length - tagBytes;
      if (end < nonceBytes) return null;
      try {
        const key = sealingKey(
          secret,
          diffieHellman({ privateKey, publicKey: keyOf(answer.point) }),
          request,
          answer.point,
        );
        const opened = createDecipheriv(cipher, key, sealed.subarray(0, nonceBytes));
        opened.setAuthTag(sealed.subarray(end));
        return parseJson(Buffer.concat([opened.update(sealed.subarray(nonceBytes, end)), opened.final()]).toString());
      } catch {
        return null;
      }
    },
  };
}

export function knowsSecret(secret: string, { mac, ...plain }: JoinRequest): boolean {
  const [expected, given] = [Buffer.from(macOf(secret, plain)), Buffer.from(mac)];
  return expected.length === given.length && timingSafeEqual(expected, given);
}

/** For a request that has passed `knowsSecret`. Throws an Error if its point is not usable. */
export function answerJoin(secret: string, request: JoinRequest, content: Json): JoinAnswer {
  const { publicKey, privateKey } = generateKeyPairSync('x25519');
  const theirs = keyOf(request.point);
  const point = pointOf(publicKey);
  const nonce = randomBytes(nonceBytes);
  const sealing = createCipheriv(
    cipher,
    sealingKey(secret, diffieHellman({ privateKey, publicKey: theirs }), request, point),
    nonce,
  );
  const text = Buffer.concat([sealing.update(canonicalJson(content)), sealing.final()]);
  return { point, sealed: Buffer.concat([nonce, text, sealing.getAuthTag()]).toString('base64') };
}

function macOf(secret: string, plain: Omit<JoinRequest, 'mac'>): string {
  return createHmac('sha256', secret)
    .update(`stellwerk join 1\n${canonicalJson({ ...plain })}`)
    .digest('hex');
}

/** The key depends on the whole transcript of the exchange. */
function sealingKey(secret: string, shared: Buffer, request: JoinRequest, answerPoint: string): Buffer {
  const said = createHash('sha256')
    .update(canonicalJson({ ...request }))
    .digest();
  const input = Buffer.concat([shared, Buffer.from(secret)]);
  return Buffer.from(hkdfSync('sha256', input, said, `stellwerk join answer 1\n${answerPoint}`, 32));
}

function pointOf(key: KeyObject): string {
  return key.export({ format: 'der', type: 'spki' }).subarray(derHead.length).toString('hex');
}

function keyOf(point: string): KeyObject {
  return createPublicKey({ key: Buffer.concat([derHead, Buffer.from(point, 'hex')]), format: 'der', type: 'spki' });
}
