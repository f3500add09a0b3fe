import type { WebSocket } from 'ws';
import type { ServerSocket, SocketBehavior } from './backend.ts';
import { exactBuffer } from './node-response.ts';

export interface NodeSocket {
  /** Disconnects a client that has sent nothing since the last call. Pings any other client. */
  checkAlive(): void;
}

/** Serves an open WebSocket of the package `ws`. */
export function serveSocket<Data extends object>(
  socket: WebSocket,
  data: Data,
  behavior: SocketBehavior<Data>,
): NodeSocket {
  let over = false;
  let alive = true;
  /** The client has not accepted everything that was sent. */
  let waiting = false;
  const finish = (): void => {
    if (over) return;
    over = true;
    behavior.close(face);
  };
  const written = (): void => {
    if (over || !waiting) return;
    waiting = socket.bufferedAmount > 0;
    behavior.drain?.(face);
  };
  const face: ServerSocket<Data> = {
    getUserData: () => data,
    getBufferedAmount: () => socket.bufferedAmount,
    send(message, isBinary, compress) {
      if (socket.bufferedAmount > behavior.maxBackpressure) return;
      socket.send(message, { binary: isBinary, compress: compress && behavior.compress === true }, written);
      waiting ||= socket.bufferedAmount > 0;
    },
    end(code, reason) {
      socket.close(code, Buffer.from(reason));
      finish();
    },
    close() {
      socket.terminate();
      finish();
    },
  };

  socket.on('message', (message: Buffer, isBinary) => {
    alive = true;
    if (!over) behavior.message(face, exactBuffer(message), isBinary);
  });
  socket.on('pong', () => {
    alive = true;
  });
  // A `close` event follows.
  socket.on('error', () => {});
  socket.on('close', finish);
  behavior.open(face);

  return {
    checkAlive() {
      if (alive) socket.ping();
      else face.close();
      alive = false;
    },
  };
}
