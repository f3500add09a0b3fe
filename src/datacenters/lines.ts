import type { Duplex } from 'node:stream';
import { constants, createDeflateRaw, createInflateRaw } from 'node:zlib';
import { parseJson } from '../base/json.ts';
import { type Message, readMessage } from './messages.ts';
import type { Bytes } from './traffic.ts';

export interface Lines {
  send(message: Message): void;
  /** Sends what was written, then closes. No event follows. */
  close(): void;
}

export interface LineEvents {
  message(message: Message): void;
  /** Compressed bytes. */
  counted(bytes: Bytes): void;
  closed(reason: string): void;
}

const maxLineBytes = 1024 * 1024;
/** Far above the limits of a correct sender. A faulty one must not keep the control loop busy. */
const inflow = { saved: 2 * maxLineBytes, perMs: 32, messages: 64, messagesPerMs: 0.01 } as const;
const closeMs = 3_000;

/**
 * Each message is a line of JSON in one deflate stream, which lasts as long as the connection. So a report costs little
 * more than its differences from the previous one.
 */
export function openLines(stream: Duplex, events: LineEvents, nowMs: () => number = () => performance.now()): Lines {
  const deflate = createDeflateRaw({ flush: constants.Z_SYNC_FLUSH, memLevel: 5 });
  const inflate = createInflateRaw({ flush: constants.Z_SYNC_FLUSH });
  let isOpen = true;
  let partial: Buffer[] = [];
  let partialBytes = 0;
  let allowed = { bytes: inflow.saved as number, messages: inflow.messages as number, atMs: nowMs() };

  function fail(reason: string): void {
    for (const each of [stream, deflate, inflate]) each.destroy();
    if (isOpen) events.closed(reason);
    isOpen = false;
  }

  function charge(bytes: number, messages: number): void {
    const passedMs = nowMs() - allowed.atMs;
    allowed = {
      bytes: Math.min(inflow.saved, allowed.bytes + passedMs * inflow.perMs) - bytes,
      messages: Math.min(inflow.messages, allowed.messages + passedMs * inflow.messagesPerMs) - messages,
      atMs: allowed.atMs + passedMs,
    };
    if (allowed.bytes < 0 || allowed.messages < 0) throw new Error('it sends too much');
  }

  function read(chunk: Buffer): void {
    charge(chunk.length, 0);
    for (let start = 0; start < chunk.length && isOpen;) {
      const end = chunk.indexOf(0x0a, start);
      const part = chunk.subarray(start, end < 0 ? chunk.length : end);
      partial.push(part);
      partialBytes += part.length;
      if (partialBytes > maxLineBytes) throw new Error('a message has more than 1 MiB');
      if (end < 0) return;
      charge(0, 1);
      const message = readMessage(parseJson(Buffer.concat(partial).toString()));
      [partial, partialBytes, start] = [[], 0, end + 1];
      if (message !== null) events.message(message);
    }
  }

  inflate.on('data', (chunk: Buffer) => {
    try {
      read(chunk);
    } catch (error) {
      fail((error as Error).message);
    }
  });
  stream.pipe(inflate);
  deflate.pipe(stream);
  stream.on('data', ({ length }: Buffer) => isOpen && events.counted({ sent: 0, received: length }));
  deflate.on('data', ({ length }: Buffer) => isOpen && events.counted({ sent: length, received: 0 }));
  for (const each of [stream, deflate, inflate]) each.on('error', (error: Error) => fail(error.message));
  // The last messages may still be in the decompressor when the stream ends.
  inflate.on('end', () => fail('the other side has closed the connection'));
  stream.on('close', () => setTimeout(fail, 100, 'the connection has ended').unref());

  return {
    send: (message) => void (isOpen && deflate.write(`${JSON.stringify(message)}\n`)),
    close() {
      if (!isOpen) return;
      isOpen = false;
      deflate.end();
      setTimeout(fail, closeMs, '').unref();
    },
  };
}
