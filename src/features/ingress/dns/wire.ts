// As much of DNS messages (RFC 1035) as an update needs, with their signatures (TSIG, RFC 8945).
import { createHmac, timingSafeEqual } from 'node:crypto';

export const types = { A: 1, CNAME: 5, SOA: 6, TXT: 16, AAAA: 28, TSIG: 250 } as const;
export const classes = { IN: 1, NONE: 254, ANY: 255 } as const;
export const opcodes = { query: 0, update: 5 } as const;

export interface Resource {
  readonly type: number;
  readonly class: number;
  readonly ttl: number;
  readonly data: Buffer;
}

export interface Question {
  readonly id: number;
  readonly opcode: number;
  /** For an update, the zone. */
  readonly name: string;
  readonly type: number;
  readonly updates: readonly (Resource & { readonly name: string })[];
}

export interface Answer {
  readonly code: number;
  readonly isAuthoritative: boolean;
  readonly records: readonly Resource[];
}

export interface TsigKey {
  readonly name: string;
  /** As in `hmac-sha256`. */
  readonly digest: string;
  readonly secret: Buffer;
}

const headerBytes = 12;
/** The difference between the clocks that the server may accept. */
const fudgeSeconds = 300;
const signatureErrors: Readonly<Record<number, string>> = {
  16: 'it has another secret for the key (BADSIG)',
  17: 'it does not know the key with this algorithm, or does not allow it for the zone (BADKEY)',
  18: 'its clock differs from that of this host (BADTIME)',
};

function numberBytes(value: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  bytes.writeUIntBE(value, 0, length);
  return bytes;
}

const words = (...values: readonly number[]): Buffer => Buffer.concat(values.map((value) => numberBytes(value, 2)));
const counted = (bytes: Buffer): Buffer => Buffer.concat([words(bytes.length), bytes]);

function nameBytes(name: string): Buffer {
  const labels = [...name.toLowerCase().split('.').filter(Boolean), ''].map((label) => Buffer.from(label));
  return Buffer.concat(labels.flatMap((label) => [Buffer.of(label.length), label]));
}

function resourceBytes(name: string, { type, class: kind, ttl, data }: Resource): Buffer {
  return Buffer.concat([nameBytes(name), words(type, kind), numberBytes(ttl, 4), counted(data)]);
}

function withAdditional(message: Buffer, difference: number): Buffer {
  const copy = Buffer.from(message);
  copy.writeUInt16BE(copy.readUInt16BE(10) + difference, 10);
  return copy;
}

/** `timers` are the time and the fudge, and `rest` the error and the other data. */
function macOf(key: TsigKey, signed: Buffer, timers: Buffer, rest: Buffer): Buffer {
  const variables = [nameBytes(key.name), words(classes.ANY, 0, 0), nameBytes(`hmac-${key.digest}`), timers, rest];
  return createHmac(key.digest, key.secret)
    .update(Buffer.concat([signed, ...variables]))
    .digest();
}

export function signedMessage(
  { id, opcode, name, type, updates }: Question,
  key: TsigKey,
  nowMs: number,
): { readonly bytes: Buffer; readonly mac: Buffer } {
  const message = Buffer.concat([
    words(id, opcode << 11, 1, 0, updates.length, 0),
    nameBytes(name),
    words(type, classes.IN),
    ...updates.map((each) => resourceBytes(each.name, each)),
  ]);
  const timers = Buffer.concat([numberBytes(Math.floor(nowMs / 1000), 6), words(fudgeSeconds)]);
  const mac = macOf(key, message, timers, words(0, 0));
  const data = Buffer.concat([nameBytes(`hmac-${key.digest}`), timers, counted(mac), words(id, 0, 0)]);
  const signature = resourceBytes(key.name, { type: types.TSIG, class: classes.ANY, ttl: 0, data });
  return { bytes: Buffer.concat([withAdditional(message, 1), signature]), mac };
}

function endOfName(bytes: Buffer, start: number): number {
  for (let at = start; ;) {
    const length = bytes.readUInt8(at);
    // A pointer to an earlier name ends this one.
    if (length >= 0xc0) return at + 2;
    if (length === 0) return at + 1;
    at += 1 + length;
  }
}

/** Throws unless the answer is signed with the key, for the request that had this MAC. */
export function verifiedAnswer(bytes: Buffer, key: TsigKey, requestMac: Buffer): Answer {
  const [flags = 0, questions = 0, answers = 0, authorities = 0, additional = 0] = [2, 4, 6, 8, 10].map((at) =>
    bytes.readUInt16BE(at),
  );
  let [at, lastStart] = [headerBytes, 0];
  for (let count = 0; count < questions; count++) at = endOfName(bytes, at) + 4;
  const records = Array.from({ length: answers + authorities + additional }, (): Resource => {
    const fields = endOfName(bytes, at);
    [lastStart, at] = [at, fields + 10 + bytes.readUInt16BE(fields + 8)];
    const [type, kind, ttl] = [
      bytes.readUInt16BE(fields),
      bytes.readUInt16BE(fields + 2),
      bytes.readUInt32BE(fields + 4),
    ];
    return { type, class: kind, ttl, data: bytes.subarray(fields + 10, at) };
  });
  const signature = records.at(-1);
  if (signature?.type !== types.TSIG) throw new Error(`its answer (${codeName(flags & 15)}) is not signed`);
  const timers = signature.data.subarray(endOfName(signature.data, 0));
  const mac = timers.subarray(10, 10 + timers.readUInt16BE(8));
  const rest = timers.subarray(10 + mac.length + 2);
  const error = rest.readUInt16BE();
  if (error !== 0) throw new Error(signatureErrors[error] ?? `it refuses the signature with the error ${error}`);
  const signed = Buffer.concat([counted(requestMac), withAdditional(bytes.subarray(0, lastStart), -1)]);
  const expected = macOf(key, signed, timers.subarray(0, 8), rest);
  if (mac.length !== expected.length || !timingSafeEqual(mac, expected))
    throw new Error('its answer has a wrong signature');
  return { code: flags & 15, isAuthoritative: (flags & 0x400) !== 0, records: records.slice(0, answers) };
}

export function codeName(code: number): string {
  const names = 'NOERROR FORMERR SERVFAIL NXDOMAIN NOTIMP REFUSED YXDOMAIN YXRRSET NXRRSET NOTAUTH NOTZONE'.split(' ');
  return names[code] ?? `code ${code}`;
}
