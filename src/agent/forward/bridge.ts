// One TCP connection in the WebSocket /v1/forward/APP/PROCESS.
//
// The agent sends `ready` when it is connected to the process. Each side then sends `data` and finally `end`, and confirms
// with `taken`, as for a tar stream. The client closes the WebSocket after both ends, or after `failed`.
import type { Socket } from 'node:net';
import { TarFlow, type TarMessage } from '../../apps/storage/tar/messages.ts';

/** With `?check`, the agent answers `ready` or `failed` without connecting. */
export const forwardPath = '/v1/forward/';

export type ForwardMessage = Exclude<TarMessage, { readonly done: unknown }>;

/** In base64, it stays below the 64 KiB that an agent accepts in a message. */
const blockBytes = 45 * 1024;

export interface Bridge {
  /** Throws if the other side breaks the protocol. */
  receive(message: ForwardMessage): void;
  /** Resolves when both directions have ended and everything is written. Rejects if the socket fails. */
  readonly finished: Promise<void>;
  /** The other side is gone. Resets the connection, so that an incomplete stream does not look like a complete one. */
  leave(): void;
}

/** The socket must allow half-open connections. */
export function bridge(socket: Socket, post: (message: TarMessage) => void): Bridge {
  const flow = new TarFlow(post);
  let openDirections = 2;
  const written = new Promise<void>((resolve, reject) => {
    socket.once('finish', resolve).on('error', reject);
    socket.once('close', () => reject(new Error('the connection was closed')));
  });
  socket.setNoDelay(true);
  flow.input.pipe(socket);
  const sent = flow.send(socket.iterator({ destroyOnReturn: false }), blockBytes).then(() => {
    openDirections -= 1;
  });
  return {
    receive(message) {
      flow.receive(message);
      if ('end' in message) openDirections -= 1;
    },
    finished: Promise.all([sent, written]).then(() => {}),
    leave() {
      // After both ends, only buffered data is left to write.
      if (openDirections === 0) return;
      flow.stop();
      reset(socket);
    },
  };
}

/** The system cannot reset a socket while its end is being sent. */
export function reset(socket: Socket): void {
  if (socket.writableEnded || socket.destroyed) socket.destroy();
  else socket.resetAndDestroy();
}
