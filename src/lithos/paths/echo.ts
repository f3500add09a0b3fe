// Both ends of one test of a path.
import { connect, createServer, type Server, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { DoorTable } from '../doors/api.ts';
import { contains } from '../doors/networks.ts';
import { tunnelNetwork } from '../tunnel/api.ts';
import type { PathResult } from './api.ts';

/** For each step. The kernel repeats an unanswered SYN after 1 s, so one lost packet is no failure. */
const stepMs = 2_500;
/**
 * The bytes of each exchange: one, then a full segment of the tunnel and one of Ethernet. A single larger write would not
 * do, because virtual links pass it on in one piece, whatever their MTU is.
 */
const exchanges = [1, 1_368, 1_448] as const;
const maxBytes = 4_096;
const maxConnections = 64;

/** Returns what it receives, within limits, and interprets nothing. */
export function echoServer(): Server {
  const server = createServer({ noDelay: true }, (socket) => {
    const timer = setTimeout(() => socket.destroy(), 5 * stepMs).unref();
    socket.on('close', () => clearTimeout(timer)).on('error', () => socket.destroy());
    socket.on('data', (bytes) => (socket.bytesRead > maxBytes ? socket.destroy() : socket.write(bytes)));
  });
  server.maxConnections = maxConnections;
  return server;
}

/** Begins a connection from this host to a door of another one. */
export function connectToDoor(table: Pick<DoorTable, 'address'> | null, host: string, port: number): Socket {
  // Doors accept only the address by which they know this host. Behind NAT, no interface has it.
  const own = contains(tunnelNetwork, host) ? undefined : table?.address;
  const hasOwn =
    own !== undefined && Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === own));
  return connect({ host, port, ...(hasOwn && { localAddress: own }) });
}

export function resultOfError(code: string | undefined): PathResult {
  if (code === 'ECONNREFUSED') return 'refused';
  if (code === 'ETIMEDOUT') return 'dropped';
  return ['EHOSTUNREACH', 'ENETUNREACH', 'EACCES', 'EPERM'].includes(code ?? '') ? 'rejected' : 'unclear';
}

/**
 * Tests a socket that is connecting, and closes it. The other kernel completes a connection however busy its programs
 * are, so only that step can find a firewall. `echo` then sends one byte and, after its return, large packets.
 */
export function testConnection(socket: Socket, kind: 'connect' | 'echo', limitMs = stepMs): Promise<PathResult> {
  return new Promise((resolve) => {
    let ifSilent: PathResult = 'dropped';
    let timer: NodeJS.Timeout | undefined;

    function finish(result: PathResult): void {
      clearTimeout(timer);
      resolve(result);
      if (socket.destroyed) return;
      // A reset leaves no socket in TIME_WAIT, and frees the entry of connection tracking soon.
      if (socket.connecting) socket.destroy();
      else socket.resetAndDestroy();
    }

    function wait(result: PathResult): void {
      if (socket.destroyed) return;
      ifSilent = result;
      clearTimeout(timer);
      // After a stall of this process, timers run before the events that have arrived meanwhile.
      const own = setTimeout(() => setImmediate(() => timer === own && finish(result)), limitMs).unref();
      timer = own;
    }

    wait('dropped');
    socket.unref().on('error', ({ code }: NodeJS.ErrnoException) => {
      finish(ifSilent === 'dropped' ? resultOfError(code) : 'unclear');
    });
    socket.on('end', () => finish('unclear'));
    if (kind === 'connect') return void socket.once('connect', () => finish('open'));
    // A socket from the addon has no event for its connection. A write completes only after it.
    socket
      .setNoDelay()
      .write(Buffer.alloc(exchanges[0]), (error) => !error && ifSilent === 'dropped' && wait('unclear'));
    const left = exchanges.slice(1);
    socket.on('data', () => {
      if (socket.bytesRead < socket.bytesWritten) return;
      const bytes = left.shift();
      if (bytes === undefined) return finish('open');
      wait('stalled');
      socket.write(Buffer.alloc(bytes));
    });
  });
}
