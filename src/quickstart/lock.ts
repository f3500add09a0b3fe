import { createHash } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { createServer } from 'node:net';

/**
 * Locks the folder until this process exits. Returns false if another process holds the lock. The lock is a socket in
 * the abstract namespace (unix(7)), which the kernel removes with its process.
 */
export function lockFolder(dir: string): Promise<boolean> {
  const name = createHash('sha256').update(realpathSync(dir)).digest('hex');
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve(false);
      else reject(error);
    });
    server.listen(`\0stellwerk-quickstart:${name}`, () => {
      server.unref();
      resolve(true);
    });
  });
}
