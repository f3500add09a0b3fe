// Any node accepts connections from other sites, and passes their bytes to the node that keeps the links.
import { Duplex } from 'node:stream';
import { openPeerSocket, type PeerSocketOptions } from '../http/peers/peer-socket.ts';
import type { PeerStream } from '../http/peers/peer-streams.ts';

const path = '/v1/peer/datacenter-link';
/** The limit of peer-streams.ts. */
const maxChunkBytes = 16 * 1024;
const openMs = 5_000;

export function relay(socket: Duplex, keeper: Pick<PeerSocketOptions, 'addr' | 'keys' | 'connector'>): void {
  const timer = setTimeout(() => socket.destroy(), openMs);
  const peer = openPeerSocket(
    { ...keeper, path, maxMessageBytes: 4 * maxChunkBytes },
    {
      opened() {
        clearTimeout(timer);
        socket.on('data', (chunk: Buffer) => {
          for (let at = 0; at < chunk.length; at += maxChunkBytes) peer.send(chunk.subarray(at, at + maxChunkBytes));
        });
      },
      message: (body) => void socket.write(body),
      lost() {
        socket.end();
        setTimeout(() => socket.destroy(), openMs).unref();
      },
    },
  );
  socket.once('close', () => {
    clearTimeout(timer);
    peer.close();
  });
}

/** The other end of relay(). `accept` destroys the stream if this node does not keep the links. */
export function relayedStream(accept: (stream: Duplex) => void): PeerStream {
  return {
    path,
    summary: 'a connection that another agent has accepted from another data centre',
    open(peer) {
      const stream = new Duplex({
        read() {},
        write(chunk: Buffer, _encoding, done) {
          peer.send(chunk);
          done();
        },
        final(done) {
          peer.close('closed');
          done();
        },
        destroy(error, done) {
          peer.close('closed');
          done(error);
        },
      });
      accept(stream);
      return { receive: (bytes) => void stream.push(bytes), drained() {}, leave: () => void stream.destroy() };
    },
  };
}
