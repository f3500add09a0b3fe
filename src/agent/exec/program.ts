// The client of an exec session, with streams in place of a terminal.
import { PassThrough } from 'node:stream';
import { noteStreamed } from '../../base/stream-buffers.ts';
import { blockOf, dataOf, type FromClient, maxBlockBytes, type Packet, packetOf, type ToClient } from './messages.ts';
import { readHostMessage } from './read-message.ts';
import { batchMs, noPace, paceAfter, windowBytes, windowOf } from './window.ts';

export class NotStarted extends Error {}

export interface Ending {
  /** Null: a signal has ended it. */
  readonly code: number | null;
  /** The start of its standard error. */
  readonly errors: string;
  /** `errors` is not all of it. */
  readonly hasMoreErrors: boolean;
}

export interface RemoteProgram {
  /** It ends with the program or the connection. The program waits while nobody reads it. */
  readonly output: PassThrough;
  /** Rejects if the program was not started, or if the connection was lost. */
  readonly ended: Promise<Ending>;
  /** Sends all of its input. Returns early if it ends. */
  feed(input: AsyncIterable<Buffer>): Promise<void>;
  /** A program that still runs gets SIGHUP. */
  close(): void;
}

/** What a connection reports. */
export interface ProgramEvents {
  opened(): void;
  received(message: string | Uint8Array): void;
  lost(error: Error): void;
}

export interface ProgramConnection {
  send(packet: Packet): void;
  close(): void;
}

/** Small enough for a message in Base64. */
const textBytes = 10 * 1024;
const maxErrorBytes = 16 * 1024;

/** `connect` must not report an event before it has returned. */
export function programOver(
  connect: (events: ProgramEvents) => ProgramConnection,
  argv: readonly string[],
): RemoteProgram {
  let connection: ProgramConnection;
  let lose = (_error: Error): void => {};
  const send = (message: FromClient): void => connection.send(JSON.stringify(message));
  const output = new PassThrough();
  let errors = Buffer.alloc(0);
  /** Null: the host has not offered blocks. */
  let maxWindow: number | null = null;
  let pace = noPace;
  let untaken = 0;
  let isOpen = false;
  let isOver = false;
  let wake = (): void => {};
  const hasRoom = (bytes: number): boolean => isOpen && untaken + bytes <= windowOf(pace, maxWindow ?? windowBytes);
  /** Output that is read, and not acknowledged yet. */
  let owed = 0;
  const acknowledge = (): void => {
    const taken = owed;
    owed = 0;
    if (!isOver) send({ taken });
  };
  const passOutput = (bytes: Buffer): void =>
    void output.write(bytes, () => {
      if (maxWindow !== null && owed === 0) setTimeout(acknowledge, batchMs);
      owed += bytes.length;
      if (maxWindow === null) acknowledge();
    });

  const ended = new Promise<Ending>((resolve, reject) => {
    const receive = (message: ToClient | undefined): void => {
      if (message === undefined) {
        reject(new Error('the host has sent a malformed message'));
        connection.close();
      } else if ('taken' in message) {
        untaken -= message.taken;
        pace = paceAfter(pace, message.taken, performance.now());
        wake();
      } else if ('window' in message) maxWindow = message.window;
      else if ('failed' in message) reject(new NotStarted(message.failed));
      else if ('exit' in message)
        resolve({ code: message.exit.code, errors: `${errors}`, hasMoreErrors: errors.length > maxErrorBytes });
      else if ('stdout' in message) passOutput(Buffer.from(message.stdout, 'base64'));
      else {
        const bytes = Buffer.from(message.stderr, 'base64');
        if (errors.length <= maxErrorBytes) errors = Buffer.concat([errors, bytes]);
        send({ taken: bytes.length });
      }
    };
    lose = reject;
    connection = connect({
      opened() {
        send({ start: { argv } });
        isOpen = true;
        wake();
      },
      received(message) {
        if (isOver) return;
        noteStreamed(message.length);
        const packet = packetOf(message);
        if (typeof packet === 'string') receive(readHostMessage(packet));
        else passOutput(dataOf(packet));
      },
      lost: reject,
    });
  });
  const finish = (): void => {
    isOver = true;
    output.end();
    wake();
  };
  ended.then(finish, finish);

  return {
    output,
    ended,
    async feed(input) {
      for await (const block of inBlocks(input, () => (maxWindow === null ? textBytes : maxBlockBytes))) {
        while (!hasRoom(block.length) && !isOver)
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        if (isOver) return;
        untaken += block.length;
        noteStreamed(block.length);
        if (maxWindow === null) send({ stdin: block.toString('base64') });
        else connection.send(blockOf(block));
      }
      send({ stdin: '' });
    },
    close() {
      connection.close();
      lose(new Error('the connection was closed'));
    },
  };
}

/** An agent keeps only a few messages until it has found the instance, so they must be full. */
async function* inBlocks(input: AsyncIterable<Buffer>, size: () => number): AsyncGenerator<Buffer> {
  let pieces: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of input) {
    pieces.push(chunk);
    bytes += chunk.length;
    if (bytes < size()) continue;
    let rest = Buffer.concat(pieces);
    for (let next = size(); rest.length >= next; next = size()) {
      yield rest.subarray(0, next);
      rest = rest.subarray(next);
    }
    [pieces, bytes] = [[rest], rest.length];
  }
  if (bytes > 0) yield Buffer.concat(pieces);
}
