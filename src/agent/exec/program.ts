// The client of an exec session, with streams in place of a terminal.
import { PassThrough } from 'node:stream';
import { type FromClient, type ToClient, windowBytes } from './messages.ts';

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
  received(text: string): void;
  lost(error: Error): void;
}

export interface ProgramConnection {
  send(text: string): void;
  close(): void;
}

/** Small enough for a message in Base64. */
const blockBytes = 10 * 1024;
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
  let room = 0;
  let isOver = false;
  let wake = (): void => {};
  const makeRoom = (bytes: number): void => {
    room += bytes;
    wake();
  };

  const ended = new Promise<Ending>((resolve, reject) => {
    const receive = (message: ToClient): void => {
      if ('taken' in message) makeRoom(message.taken);
      else if ('failed' in message) reject(new NotStarted(message.failed));
      else if ('exit' in message)
        resolve({ code: message.exit.code, errors: `${errors}`, hasMoreErrors: errors.length > maxErrorBytes });
      else if ('stdout' in message) {
        const bytes = Buffer.from(message.stdout, 'base64');
        output.write(bytes, () => send({ taken: bytes.length }));
      } else {
        const bytes = Buffer.from(message.stderr, 'base64');
        if (errors.length <= maxErrorBytes) errors = Buffer.concat([errors, bytes]);
        send({ taken: bytes.length });
      }
    };
    lose = reject;
    connection = connect({
      opened() {
        send({ start: { argv } });
        makeRoom(windowBytes);
      },
      received: (text) => isOver || receive(JSON.parse(text)),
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
      for await (const block of inBlocks(input)) {
        while (room < block.length && !isOver)
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        if (isOver) return;
        room -= block.length;
        send({ stdin: block.toString('base64') });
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
async function* inBlocks(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of input) {
    rest = Buffer.concat([rest, chunk]);
    for (; rest.length >= blockBytes; rest = rest.subarray(blockBytes)) yield rest.subarray(0, blockBytes);
  }
  if (rest.length > 0) yield rest;
}
