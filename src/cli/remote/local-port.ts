// What the commands have in common that listen on the user's machine.
import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import { InvalidArgumentError } from 'commander';

export const loopback = '127.0.0.1';

export function portNumber(text: string): number {
  if (!/^\d{1,5}$/.test(text) || Number(text) > 65_535) throw new InvalidArgumentError('Expected a port up to 65535.');
  return Number(text);
}

/** Returns the port. With 0, the system chooses it. */
export async function listenLocally(server: Server, port: number): Promise<number> {
  try {
    await once(server.listen(port, loopback), 'listening');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const reason = code === 'EADDRINUSE' ? 'is in use' : `cannot be opened (${code})`;
    throw new Error(`the local port ${port} ${reason}; name another one, or 0 for any free port`);
  }
  return (server.address() as AddressInfo).port;
}

/** Resolves at Ctrl-C or SIGTERM. */
export function interrupted(): Promise<void> {
  return new Promise((resolve) => void process.once('SIGINT', () => resolve()).once('SIGTERM', () => resolve()));
}
