import { once } from 'node:events';
import { createServer } from 'node:net';

/** Below the ports that the kernel assigns to clients, which could otherwise take one between two starts of a server. */
const [first, count] = [20_000, 2_400];
/** An agent also listens on its port plus 2, 3 and 4. */
const distance = 5;

/** Finds free ports, and keeps other tests from using them until this process ends. */
export async function freePorts(wanted: number): Promise<readonly number[]> {
  const found: number[] = [];
  let place = Math.floor(Math.random() * count);
  for (let left = count; left > 0 && found.length < wanted; left -= 1) {
    place = (place + 1) % count;
    const port = first + place * distance;
    // An abstract socket: the kernel removes the name with the process.
    const reserved = await listens({ path: `\0stellwerk-test-port-${port}` });
    if (reserved === null) continue;
    const server = await listens({ port, host: '0.0.0.0' });
    if (server === null) {
      reserved.close();
      continue;
    }
    server.close();
    await once(server, 'close');
    found.push(port);
  }
  if (found.length < wanted) throw new Error(`no free port from ${first} to ${first + count * distance - 1}`);
  return found;
}

export async function freePort(): Promise<number> {
  const [port = 0] = await freePorts(1);
  return port;
}

function listens(where: { readonly path: string } | { readonly port: number; readonly host: string }) {
  const server = createServer().unref();
  return new Promise<typeof server | null>((resolve) => {
    server.once('error', () => resolve(null));
    server.listen(where, () => resolve(server));
  });
}
