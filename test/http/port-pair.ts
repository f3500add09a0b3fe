import { createServer, type Server } from 'node:net';

/** Listens, and rejects if the port is in use. */
export function listening(server: Server, port: number, host = '127.0.0.1'): Promise<Server> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ port, host, exclusive: true }, () => resolve(server));
  });
}

/**
 * A port of which the second one above is free too, for TLS. Below the range of client ports, because the kernel could
 * otherwise give one of them away before the test uses it.
 */
export async function portPair(): Promise<number> {
  for (let attempt = 0; attempt < 100; attempt++) {
    const port = 20_000 + Math.floor(Math.random() * 12_000);
    const taken: Server[] = [];
    try {
      for (const each of [port, port + 2]) taken.push(await listening(createServer(), each, '0.0.0.0'));
      return port;
    } catch {
      // Another one may be free.
    } finally {
      await Promise.all(taken.map((server) => new Promise((resolve) => server.close(resolve))));
    }
  }
  throw new Error('no free ports');
}
