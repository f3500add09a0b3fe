import { connect, createServer, type Socket } from 'node:net';

/** A listening socket on the host, and the node's port to which its connections are forwarded. */
export interface Relay {
  readonly fd: number;
  readonly ip: string;
  readonly port: number;
}

/** Relays data and half-closes in each direction independently. Resets the client if the node does not listen. */
export function relayPort({ fd, ip, port }: Relay): void {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (outside) => {
    const inside = connect({ host: ip, port, allowHalfOpen: true, noDelay: true });
    reset(outside, inside);
    reset(inside, outside);
    outside.pipe(inside);
    inside.pipe(outside);
  });
  server.listen({ fd });
}

function reset(broken: Socket, other: Socket): void {
  broken.on('error', () => other.resetAndDestroy());
  broken.on('close', () => {
    // Data already read from this socket is still being delivered.
    if (broken.readableEnded) return;
    other.destroy();
  });
}
