import { existsSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ensureFile } from '../../../apps/setup/files.ts';
import { newTunnelKey, tunnelKeyFile } from '../../../lithos/tunnel/keys.ts';
import { treeAt } from '../doctor/apps.ts';
import { doorTable, tunnelObstacle, withoutHandshake } from '../doctor/tunnel.ts';
import { run } from './programs.ts';

/** It runs only where the kernel has no WireGuard. */
const unit = 'stellwerk-tunnel.service';

export interface TunnelSetup {
  readonly hasTunnel: boolean;
  readonly isChanged: boolean;
}

/** A host that cannot have a tunnel joins without one, and the findings that setup prints say why. */
export function setUpTunnel(lithosMaster: string, isWanted: boolean): TunnelSetup {
  const file = tunnelKeyFile(lithosMaster);
  const hadKey = existsSync(file);
  if (!isWanted) {
    rmSync(file, { force: true });
    if (hadKey) run('systemctl', 'stop', unit);
    return { hasTunnel: false, isChanged: hadKey };
  }
  // A host that has had a tunnel must not return to clear text because a program is missing.
  if (!hadKey && tunnelObstacle() !== null) return { hasTunnel: false, isChanged: false };
  ensureFile(file, `${newTunnelKey()}\n`, 0o600);
  run('systemctl', 'start', unit);
  return { hasTunnel: true, isChanged: !hadKey };
}

/** The scheduler assigns the address and passes the keys on. WireGuard repeats a lost handshake after 5 s. */
const handshakeMs = 30_000;

/**
 * Waits until the tree has configured the tunnel, and has had a handshake with each living host. The findings of setup
 * report what is still missing then. A trial by setup itself would prove less, because a security module can treat the
 * tree's `wg` differently. Without `getsAddress`, the scheduler may never use the tunnel.
 */
export async function awaitTunnel(lithosMaster: string, getsAddress: boolean): Promise<void> {
  const tree = treeAt(lithosMaster);
  const deadlineMs = performance.now() + handshakeMs;
  while (performance.now() < deadlineMs) {
    const status = await tree.status().catch(() => null);
    if (status?.doors?.problem !== null) return;
    const { tunnel } = status;
    if (tunnel === undefined && !getsAddress) return;
    if (tunnel?.problem === null && withoutHandshake(tunnel, doorTable(lithosMaster)).length === 0) return;
    await sleep(250);
  }
}
