import { tryParseJson } from '../../base/json.ts';
import { tryParse } from '../../base/schema.ts';
import {
  dataOf,
  type FromClient,
  fromClient,
  maxBlockBytes,
  maxMessageBytes,
  type Packet,
  type ToClient,
  toClient,
} from './messages.ts';

const expected =
  'expected {"start": {"argv": [PROGRAM, …], "terminal"?: {"columns", "rows", "type"}}}, {"stdin": BASE64}, {"size": {"columns", "rows"}}, {"signal": N} or {"taken": BYTES}';

/** Returns the message, the input in a block, or an error text. */
export function readPacket(packet: Packet): FromClient | Buffer | string {
  if (typeof packet === 'string') return readClientMessage(packet);
  const data = dataOf(packet);
  return data.length > maxBlockBytes ? `a block has more than ${maxBlockBytes} bytes of data` : data;
}

/** Returns the message or an error text. */
export function readClientMessage(text: string): FromClient | string {
  if (Buffer.byteLength(text) > maxMessageBytes) return `a message is longer than ${maxMessageBytes} bytes`;
  const value = tryParseJson(text);
  return value === undefined ? 'a message is not JSON' : (tryParse(fromClient, value) ?? expected);
}

/** Undefined: it is malformed. */
export function readHostMessage(text: string): ToClient | undefined {
  return tryParse(toClient, tryParseJson(text));
}
