import { Duplex } from 'node:stream';
import type { MessagePort, Worker } from 'node:worker_threads';

/** Lets two threads use a Channel. */
export function threadStream(port: MessagePort | Worker): Duplex {
  const stream = new Duplex({
    read() {},
    write(bytes: Buffer, _, done) {
      port.postMessage(bytes);
      done();
    },
  });
  port.on('message', (bytes: Uint8Array) => stream.push(bytes));
  return stream;
}
