import type { Socket } from 'node:net';
import type { PeerConnector } from '../../http/peers/peer-connector.ts';
import { openPeerSocket } from '../../http/peers/peer-socket.ts';
import { frameReader } from '../../lithos/instance/exec-frames.ts';
import type { HostTree } from '../tree.ts';
import { bytesOf, type ExecRequest, type Packet, packetOf, type ToClient } from './messages.ts';
import { readPacket } from './read-message.ts';
import { Relay } from './relay.ts';
import { windowBytes, windowGrants } from './window.ts';

/** Where a session sends its messages. */
export interface ExecSink {
  post(packet: Packet): void;
  /** Codes of RFC 6455, section 7.4. */
  close(code: number, reason: string): void;
}

export interface ExecSession {
  receive(packet: Packet): void;
  /** Ends the program after the client has disconnected. */
  leave(): void;
}

/** A stream for other agents; its first message is an ExecRequest. */
export const peerPath = '/v1/peer/exec';
/** The largest message of a host: a batch of output. */
const maxPeerBytes = 256 * 1024;
const normal = 1000;
const refused = 1008;
const broken = 1011;

/** Ends a session whose program was not started. */
export function fail(sink: ExecSink, reason: string): void {
  sink.post(JSON.stringify({ failed: reason } satisfies ToClient));
  sink.close(refused, 'not started');
}

/** Whether a message of the host is its last one. */
function isLast(packet: Packet): boolean {
  return typeof packet === 'string' && /^\{"(exit|failed)"/.test(packet);
}

/** Buffers the client's messages until the connection is open. */
function waitingRoom(sink: ExecSink) {
  let waiting: Packet[] = [];
  let bytes = 0;
  return {
    add(message: Packet): void {
      bytes += message.length;
      if (bytes > 2 * windowBytes) sink.close(refused, 'too much input');
      else waiting.push(message);
    },
    empty(): readonly Packet[] {
      const all = waiting;
      waiting = [];
      return all;
    },
  };
}

const grantWindow = windowGrants();

/** A session in a container of this host. */
export function hostSession(tree: HostTree, { name, principal, isBulk }: ExecRequest, sink: ExecSink): ExecSession {
  const room = waitingRoom(sink);
  const read = frameReader();
  const grant = isBulk === true ? grantWindow() : null;
  let socket: Socket | null = null;
  let isOver = false;
  const end = (code: number, reason: string): void => {
    if (!isOver) sink.close(code, reason);
    isOver = true;
    grant?.release();
  };
  const relay = new Relay(
    {
      toKnot: (frame) => (socket === null ? room.add(frame) : socket.write(frame)),
      toClient: (packet) => isOver || sink.post(packet),
      ended: () => end(normal, ''),
      flooded: () => end(refused, 'too much input'),
      nowMs: () => performance.now(),
      after: (ms, act) => setTimeout(act, ms),
    },
    grant?.bytes ?? null,
  );

  const connected = (opened: Socket): void => {
    opened.on('error', () => opened.destroy());
    if (isOver) return void opened.destroy();
    socket = opened;
    ignoreWriteErrors(opened);
    for (const frame of room.empty()) opened.write(frame);
    relay.begin();
    opened.on('data', (piece: Buffer) => relay.fromKnot(read(piece)));
    opened.on('close', () => relay.isComplete || end(broken, 'the connection to the container was lost'));
  };
  tree.exec(name, principal).then(connected, (error: Error) => {
    if (!isOver) fail(sink, error.message);
    isOver = true;
    grant?.release();
  });

  return {
    receive(packet) {
      const message = readPacket(packet);
      if (typeof message === 'string') fail(sink, message);
      else if (!isOver) relay.fromClient(message);
    },
    leave() {
      isOver = true;
      grant?.release();
      socket?.destroy();
    },
  };
}

/**
 * The knot closes its end as soon as it has sent the result. A write after that would destroy the socket before the
 * result is read. Reading detects the end of the connection as well.
 */
function ignoreWriteErrors(socket: Socket): void {
  const [write, writev] = [socket._write.bind(socket), socket._writev?.bind(socket)];
  socket._write = (chunk, encoding, done) => write(chunk, encoding, () => done());
  if (writev !== undefined) socket._writev = (chunks, done) => writev(chunks, () => done());
}

/** Another host, and how its agent is reached. */
export interface RemoteHost {
  readonly addr: string;
  readonly host: string;
  readonly keys: readonly Uint8Array[];
  readonly connector: PeerConnector | undefined;
}

/** A session in a container of another host, through its agent. */
export function remoteSession(
  { addr, host, keys, connector }: RemoteHost,
  request: ExecRequest,
  sink: ExecSink,
): ExecSession {
  const room = waitingRoom(sink);
  let isOpen = false;
  let isOver = false;
  let hasAnswered = false;
  const peer = openPeerSocket(
    { addr, path: peerPath, keys, connector, maxMessageBytes: maxPeerBytes, compress: !request.isBulk },
    {
      opened() {
        isOpen = true;
        peer.send(Buffer.from(JSON.stringify(request)));
        for (const packet of room.empty()) peer.send(bytesOf(packet));
      },
      message(body) {
        const packet = packetOf(body);
        hasAnswered = true;
        sink.post(packet);
        if (!isLast(packet)) return;
        isOver = true;
        sink.close(normal, '');
        peer.close();
      },
      lost(_why, reason) {
        if (isOver) return;
        isOver = true;
        if (hasAnswered) sink.close(broken, `${host}: ${reason}`);
        else fail(sink, `${host}: ${reason}`);
      },
    },
  );
  return {
    receive(packet) {
      const message = readPacket(packet);
      if (typeof message === 'string') return fail(sink, message);
      if (isOpen) peer.send(bytesOf(packet));
      else room.add(packet);
    },
    leave() {
      isOver = true;
      peer.close();
    },
  };
}
