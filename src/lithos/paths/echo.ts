// Both ends of one test of a path.
import { createServer, type Server, type Socket } from 'node:net';
import type { PathResult } from './api.ts';

/** For each step. The kernel repeats an unanswered SYN after 1 s, so one lost packet is no failure. */
const stepMs = 2_500;
/** Fills a packet on any usual link, including those with jumbo frames. */
const largeBytes = 10_000;
const mostConnections = 64;

/** Returns what it receives, within limits, and interprets nothing. */
export function echoServer(): Server {
  const server = createServer({ noDelay: true }, (socket) => {
    const timer = setTimeout(() => socket.destroy(), 4 * stepMs).unref();
    socket.on('close', () => clearTimeout(timer)).on('error', () => socket.destroy());
    socket.on('data', (bytes) => (socket.bytesRead > largeBytes + 1 ? socket.destroy() : socket.write(bytes)));
  });
  server.maxConnections = mostConnections;
  return server;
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
      timer = setTimeout(() => setImmediate(() => ifSilent === result && finish(result)), limitMs).unref();
    }

    wait('dropped');
    socket.unref().on('error', ({ code }: NodeJS.ErrnoException) => {
      finish(ifSilent === 'dropped' ? resultOfError(code) : 'unclear');
    });
    socket.on('end', () => finish('unclear'));
    if (kind === 'connect') return void socket.once('connect', () => finish('open'));
    // A socket from the addon has no event for its connection. A write completes only after it.
    socket.write(Buffer.alloc(1), (error) => !error && ifSilent === 'dropped' && wait('unclear'));
    socket.on('data', () => {
      if (socket.bytesRead > largeBytes) finish('open');
      else if (ifSilent !== 'stalled') {
        wait('stalled');
        socket.write(Buffer.alloc(largeBytes));
      }
    });
  });
}
