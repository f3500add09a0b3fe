import type { Socket } from 'node:net';
import { peerFailure } from '../../base/host-capabilities.ts';
import type { PeerConnector } from '../../http/peers/peer-connector.ts';
import { openPeerSocket } from '../../http/peers/peer-socket.ts';
import { frameReader } from '../../lithos/instance/exec-frames.ts';
import type { Member } from '../../verwalter/ports.ts';
import type { HostTree } from '../containers/tree.ts';
import { frameOf, messageOf } from './frames.ts';
import { type ToClient, windowBytes } from './messages.ts';
import { readClientMessage } from './read-message.ts';

/** Where a session sends its messages, as JSON. */
export interface ExecOutlet {
  post(text: string): void;
  /** Codes of RFC 6455, section 7.4. */
  close(code: number, reason: string): void;
}

export interface ExecSession {
  receive(text: string): void;
  /** Ends the program after the client has disconnected. */
  leave(): void;
}

/** The container and the user of a session. */
export interface ExecRequest {
  /** SANDBOX/PROCESS.N */
  readonly name: string;
  readonly principal: string;
  readonly address: string;
}

/** A stream for other agents; its first message is an ExecRequest. */
export const peerPath = '/v1/peer/exec';
/** The largest message of a host: a block of output in base64. */
const maxPeerBytes = 256 * 1024;
const normal = 1000;
const refused = 1008;
const broken = 1011;

/** Ends a session whose program was not started. */
export function fail(outlet: ExecOutlet, reason: string): void {
  outlet.post(JSON.stringify({ failed: reason } satisfies ToClient));
  outlet.close(refused, 'not started');
}

/** Whether a message of the host is its last one. */
function isLast(text: string): boolean {
  return /^\{"(exit|failed)"/.test(text);
}

/** Buffers the client's messages until the connection is open. */
function waitingRoom(outlet: ExecOutlet) {
  let waiting: (string | Buffer)[] = [];
  let bytes = 0;
  return {
    add(message: string | Buffer): void {
      bytes += message.length;
      if (bytes > 2 * windowBytes) outlet.close(refused, 'too much input');
      else waiting.push(message);
    },
    empty(): readonly (string | Buffer)[] {
      const all = waiting;
      waiting = [];
      return all;
    },
  };
}

/** A session in a container of this host. */
export function hostSession(tree: HostTree, { name, principal }: ExecRequest, outlet: ExecOutlet): ExecSession {
  const room = waitingRoom(outlet);
  const read = frameReader();
  let socket: Socket | null = null;
  let isOver = false;

  const connected = (opened: Socket): void => {
    opened.on('error', () => opened.destroy());
    if (isOver) return void opened.destroy();
    socket = opened;
    ignoreWriteErrors(opened);
    for (const frame of room.empty()) opened.write(frame);
    opened.on('data', (piece: Buffer) => {
      for (const frame of read(piece)) {
        const message = messageOf(frame);
        if (message === null || isOver) continue;
        outlet.post(JSON.stringify(message));
        if (!('exit' in message) && !('failed' in message)) continue;
        isOver = true;
        outlet.close(normal, '');
      }
    });
    opened.on('close', () => {
      if (!isOver) outlet.close(broken, 'the connection to the container was lost');
      isOver = true;
    });
  };
  tree.exec(name, principal).then(connected, (error: Error) => {
    if (!isOver) fail(outlet, error.message);
    isOver = true;
  });

  return {
    receive(text) {
      const message = readClientMessage(text);
      if (typeof message === 'string') return fail(outlet, message);
      if (socket === null) room.add(frameOf(message));
      else socket.write(frameOf(message));
    },
    leave() {
      isOver = true;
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
  readonly members: readonly Member[];
  readonly host: string;
  readonly keys: readonly Uint8Array[];
  readonly connector: PeerConnector | undefined;
}

/** A session in a container of another host, through its agent. */
export function remoteSession(
  { addr, host, members, keys, connector }: RemoteHost,
  request: ExecRequest,
  outlet: ExecOutlet,
): ExecSession {
  const room = waitingRoom(outlet);
  let isOpen = false;
  let isOver = false;
  let hasAnswered = false;
  const peer = openPeerSocket(
    { addr, path: peerPath, keys, connector, maxMessageBytes: maxPeerBytes },
    {
      opened() {
        isOpen = true;
        peer.send(Buffer.from(JSON.stringify(request)));
        for (const text of room.empty()) peer.send(Buffer.from(text as string));
      },
      message(body) {
        const text = Buffer.from(body).toString('utf8');
        hasAnswered = true;
        outlet.post(text);
        if (!isLast(text)) return;
        isOver = true;
        outlet.close(normal, '');
        peer.close();
      },
      lost(_why, reason) {
        if (isOver) return;
        isOver = true;
        if (hasAnswered) outlet.close(broken, `${host}: ${reason}`);
        else fail(outlet, `${host}: ${peerFailure(members, addr, 'exec', reason)}`);
      },
    },
  );
  return {
    receive(text) {
      const message = readClientMessage(text);
      if (typeof message === 'string') return fail(outlet, message);
      if (isOpen) peer.send(Buffer.from(text));
      else room.add(text);
    },
    leave() {
      isOver = true;
      peer.close();
    },
  };
}
