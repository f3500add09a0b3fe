// Ends a keeper that has nothing to do, if systemd would start it again.
import { existsSync } from 'node:fs';
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { repeater } from '../../../base/repeater.ts';
import type { KeeperHost } from './context.ts';
import { vacantPool, writeIdleNote } from './idle-note.ts';
import { isBlank, lingerMs } from './idle-plan.ts';
import type { LocalKeeper } from './keeper.ts';

/** That of stellwerk-keeper.socket. */
const unitSocket = '/run/lithos/keeper.sock';
/** Exists while the socket unit is active. */
const listeningName = 'keeper.listening';
const lookEveryMs = 2_000;

/** The socket from systemd. Null: there is none, or clients use another one because `runtime-dir` is changed. */
export function givenSocket(path: string): { readonly fd: number } | null {
  return process.env.LISTEN_PID === String(process.pid) && path === unitSocket ? { fd: 3 } : null;
}

/** `end` must end the process at once. Connections that it has not accepted then wait for the next keeper. */
export function endWhenIdle(keeper: LocalKeeper, server: Server, host: KeeperHost, end: () => void): void {
  const { root, runtimeDir, log } = host;
  let [connections, usedAtMs] = [0, performance.now()];
  server.on('connection', (socket: Socket) => {
    connections++;
    socket.once('close', () => {
      [connections, usedAtMs] = [connections - 1, performance.now()];
    });
  });

  async function look(): Promise<void> {
    // With volumes, this ends at the first folder, and runs no program.
    const list = existsSync(join(runtimeDir, listeningName)) && vacantPool(root) && (await keeper.operations.list());
    if (!list || !isBlank(list)) return writeIdleNote(runtimeDir, null);
    if (keeper.isAtWork()) return;
    writeIdleNote(runtimeDir, { root, pool: list.pool });
    const isWanted = connections > 0 || performance.now() - usedAtMs < lingerMs;
    if (!isWanted && vacantPool(root) !== null) end();
  }

  repeater(async () => {
    // Clients get the reason of a failure from their own calls.
    await look().catch(() => writeIdleNote(runtimeDir, null));
    return lookEveryMs;
  }, log).wake();
}
