// Dynamic updates (RFC 2136) over TCP. The variables are those of lego, so one file serves `acme dns` too.
import { randomInt } from 'node:crypto';
import { connect, isIPv6 } from 'node:net';
import { addressText, hostOf } from '../../../base/address.ts';
import { errorText } from '../../../base/error-text.ts';
import { ipBytes } from '../../../lithos/netlink/routes.ts';
import type { Variables } from './credentials.ts';
import type { DnsRecord } from './plan.ts';
import { aliasError, possibleZones, recordType, requestMs, required, type Texts, type Zones } from './provider.ts';
import {
  type Answer,
  classes,
  codeName,
  opcodes,
  type Question,
  signedMessage,
  type TsigKey,
  types,
  verifiedAnswer,
} from './wire.ts';

const digests = ['sha1', 'sha224', 'sha256', 'sha384', 'sha512'];
const [noError, noSuchName] = [0, 3];
/** A wildcard and its domain have their challenges at the same name, one after the other. */
const textTtl = 1;

function keyOf(variables: Variables): TsigKey {
  const algorithm = (variables.RFC2136_TSIG_ALGORITHM ?? 'hmac-sha256').toLowerCase().replace(/\.$/, '');
  const digest = digests.find((each) => `hmac-${each}` === algorithm);
  if (digest === undefined) throw new Error(`RFC2136_TSIG_ALGORITHM: expected one of hmac-${digests.join(', hmac-')}`);
  const [name, secret] = [required(variables, 'RFC2136_TSIG_KEY'), required(variables, 'RFC2136_TSIG_SECRET')];
  if (!/^[A-Za-z\d+/]+=*$/.test(secret)) throw new Error('RFC2136_TSIG_SECRET: expected base64');
  return { name, digest, secret: Buffer.from(secret, 'base64') };
}

function serverOf(text: string): { readonly host: string; readonly port: number } {
  if (isIPv6(text)) return { host: text, port: 53 };
  const [host, port] = [hostOf(text), Number(/:(\d+)$/.exec(text)?.[1] ?? 53)];
  if (host === null || port > 65_535) throw new Error('RFC2136_NAMESERVER: expected HOST or HOST:PORT');
  return { host, port };
}

async function exchange(server: ReturnType<typeof serverOf>, message: Buffer): Promise<Buffer> {
  const socket = connect({ ...server, signal: AbortSignal.timeout(requestMs) });
  socket.write(Buffer.concat([Buffer.of(message.length >> 8, message.length), message]));
  let received = Buffer.alloc(0);
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    received = Buffer.concat([received, chunk]);
    if (received.length >= 2 && received.length >= 2 + received.readUInt16BE()) return received.subarray(2);
  }
  throw new Error('it has closed the connection without an answer');
}

function failureOf(error: unknown): string {
  if (error instanceof RangeError) return 'its answer is no DNS message';
  return (error as Error).name === 'AbortError' ? `no answer over TCP within ${requestMs / 1000} s` : errorText(error);
}

export function rfc2136Zones(variables: Variables): Zones & Texts {
  const named = required(variables, 'RFC2136_NAMESERVER');
  const [server, key] = [serverOf(named), keyOf(variables)];
  const zones = new Map<string, string>();

  async function ask(question: Omit<Question, 'id'>): Promise<Answer> {
    const { bytes, mac } = signedMessage({ ...question, id: randomInt(65_536) }, key, Date.now());
    try {
      return verifiedAnswer(await exchange(server, bytes), key, mac);
    } catch (error) {
      throw new Error(`the name server ${named} was asked for ${question.name}: ${failureOf(error)}`);
    }
  }

  const query = (name: string, type: number): Promise<Answer> =>
    ask({ opcode: opcodes.query, name, type, updates: [] });

  async function zoneOf(name: string): Promise<string> {
    for (const zone of zones.has(name) ? [] : possibleZones(name)) {
      const { isAuthoritative, records } = await query(zone, types.SOA);
      if (!isAuthoritative || records[0]?.type !== types.SOA) continue;
      zones.set(name, zone);
      break;
    }
    const zone = zones.get(name);
    if (zone === undefined) throw new Error(`the name server ${named} has no zone for ${name}`);
    return zone;
  }

  async function recordsOf(name: string, type: number): Promise<readonly DnsRecord[]> {
    const { code, isAuthoritative, records } = await query(name, type);
    if (!isAuthoritative || (code !== noError && code !== noSuchName))
      throw new Error(
        `the name server ${named} is not responsible for ${name}${code === noError ? '' : ` (${codeName(code)})`}`,
      );
    if (records.some((each) => each.type === types.CNAME)) throw aliasError(name);
    return records.filter((each) => each.type === type).map(({ data, ttl }) => ({ address: addressText(data), ttl }));
  }

  async function update(name: string, kinds: string, updates: Question['updates']): Promise<void> {
    const { code } = await ask({ opcode: opcodes.update, name: await zoneOf(name), type: types.SOA, updates });
    if (code === noError) return;
    zones.delete(name);
    throw new Error(
      `the name server ${named} refuses the update (${codeName(code)}). The key must be allowed to change the ${kinds} records of ${name}`,
    );
  }

  function updateText(name: string, value: string, kind: number, ttl: number): Promise<void> {
    const data = Buffer.concat([Buffer.of(value.length), Buffer.from(value)]);
    return update(name, 'TXT', [{ name, type: types.TXT, class: kind, ttl, data }]);
  }

  return {
    addText: (name, value) => updateText(name, value, classes.IN, textTtl),
    removeText: (name, value) => updateText(name, value, classes.NONE, 0),
    read: async (name) => (await Promise.all([recordsOf(name, types.A), recordsOf(name, types.AAAA)])).flat(),
    async write(name, { wanted, retimed, removed }) {
      const updateOf = ({ address }: DnsRecord, kind: number, ttl: number): Question['updates'][number] => ({
        ...{ name, type: types[recordType(address)], class: kind, ttl },
        data: ipBytes(address),
      });
      // An answer does not show whether it came from a wildcard, so the update adds all records that the name needs.
      const updates = [
        // Knot ignores the TTL of a record that it has. The update is atomic, so the address is never missing.
        ...retimed.map((record) => updateOf(record, classes.NONE, 0)),
        ...wanted.map((record) => updateOf(record, classes.IN, record.ttl ?? 0)),
        ...removed.map((record) => updateOf(record, classes.NONE, 0)),
      ];
      await update(name, 'A and AAAA', updates);
    },
  };
}
