// On a host without volumes, the keeper ends, and systemd starts it again for the next connection.
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';

/**
 * Exists while the keeper has nothing to do, and would start for a connection. A keeper of any version deletes it at
 * its start, like all files whose names begin with `keeper-`.
 */
export function idleNoteOf(runtimeDir: string): string {
  return join(runtimeDir, 'keeper-idle.json');
}

/** A new volume needs snapshots and a growing pool even if no agent runs. */
export function wakeIdleKeeper(runtimeDir: string): void {
  if (!existsSync(idleNoteOf(runtimeDir))) return;
  const socket = connect(join(runtimeDir, 'keeper.sock'), () => socket.destroy());
  // The agent reports a keeper that does not start.
  socket.on('error', () => {}).unref();
}
