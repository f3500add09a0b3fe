// Allows only one build and one cluster at a time in a checkout. The lock is a socket in the abstract namespace
// (unix(7)). The kernel releases it with the last process that holds it, even if a build is killed.
import { createHash } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { root } from './run.mjs';

/** `fd` is passed to programs that must also hold the lock. */
export async function lockCheckout(what = 'build') {
  const name = nameOf(what, realpathSync(root));
  let told = false;
  for (;;) {
    const lock = await take(name);
    if (lock !== null) return lock;
    if (!told) process.stdout.write('stellwerk: another build runs in this checkout, waiting for its end\n');
    told = true;
    await released(name);
  }
}

/**
 * Returns false if a running `npm start` has its cluster's state in this folder. Otherwise this process holds the lock
 * until it ends.
 */
export async function lockCluster(folder) {
  return (await take(nameOf('cluster', folder))) !== null;
}

/** The name must not exceed 107 bytes. */
function nameOf(what, path) {
  return `\0stellwerk-${what}:${createHash('sha256').update(path).digest('hex')}`;
}

function take(name) {
  return new Promise((resolve, reject) => {
    // Other processes wait until their connection ends.
    const waiting = new Set();
    const server = createServer((socket) => {
      waiting.add(socket.unref());
      socket.on('error', () => {});
    });
    server.on('error', (error) => (error.code === 'EADDRINUSE' ? resolve(null) : reject(error)));
    server.listen(name, () => {
      server.unref();
      const release = () => {
        server.close();
        for (const socket of waiting) socket.destroy();
      };
      resolve({ fd: server._handle.fd, release });
    });
  });
}

function released(name) {
  return new Promise((resolve) => {
    const socket = connect(name);
    socket.on('error', () => {});
    socket.on('close', resolve);
    socket.resume();
  });
}
