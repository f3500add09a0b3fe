// The service's side of the socket. See protocol.ts.
import type { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { maxLineBytes, type TaskEnd } from '../task.ts';
import { marks, readLines } from './protocol.ts';

export interface Connection {
  /** Null: the agent has sent none. */
  readonly request: Promise<string | null>;
  /** The agent has stopped the task, or has ended. */
  readonly left: Promise<void>;
  /** Passes the further lines of the agent on. */
  feed(input: Writable): void;
  /** Resolves after the last line. */
  relay(output: Readable, mark: string, tooLong: () => void): Promise<void>;
  say(mark: string, text: string): void;
  finish(end: TaskEnd): Promise<void>;
}

const lineFeed = Buffer.from('\n');

export function openConnection(socket: Socket): Connection {
  const early: Buffer[] = [];
  let take: (line: Buffer) => void;
  const say = (mark: string, text: string): void => void socket.write(`${mark}${text}\n`);
  const left = new Promise<void>((resolve) =>
    socket
      .on('end', resolve)
      .on('close', resolve)
      .on('error', () => resolve()),
  );
  const request = new Promise<string | null>((resolve) => {
    take = (first) => {
      take = (line) => early.push(line);
      resolve(first.toString());
    };
    void left.then(() => resolve(null));
  });
  readLines(socket, maxLineBytes, { line: (line) => take(line), tooLong: () => socket.destroy() });
  return {
    ...{ request, left, say },
    feed(input) {
      take = (line) => input.write(Buffer.concat([line, lineFeed]), () => say(marks.room, ''));
      for (const line of early.splice(0)) take(line);
    },
    relay(output, mark, tooLong) {
      const prefix = Buffer.from(mark);
      socket.on('drain', () => output.resume()).on('close', () => output.resume());
      readLines(output, maxLineBytes, {
        line(line) {
          if (socket.writable && !socket.write(Buffer.concat([prefix, line, lineFeed]))) output.pause();
        },
        tooLong,
      });
      return new Promise((resolve) => output.on('close', resolve));
    },
    finish: (end) => new Promise((resolve) => socket.write(`${marks.end}${JSON.stringify(end)}\n`, () => resolve())),
  };
}
