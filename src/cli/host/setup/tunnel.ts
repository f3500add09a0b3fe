import { existsSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ensureFile } from '../../../apps/setup/files.ts';
import { newTunnelKey, tunnelKeyFile } from '../../../lithos/tunnel/keys.ts';
import { treeAt } from '../doctor/apps.ts';
import { doorTable, type TunnelObstacle, tunnelObstacle, withoutHandshake } from '../doctor/tunnel.ts';
import { run } from './programs.ts';

/** It runs only where the kernel has no WireGuard. */
const unit = 'stellwerk-tunnel.service';

export interface TunnelSetup {
  readonly hasTunnel: boolean;
  readonly isChanged: boolean;
}

const consent = 'To join anyway, in a network that nobody else can read, add --no-tunnel.';

/** Call it before a host joins, unless the user has given --no-tunnel. */
export function requireTunnel(obstacle: TunnelObstacle | null): void {
  if (obstacle !== null)
    throw new Error(
      `this host has not joined, because its apps would talk to other hosts in clear text: ${obstacle.reason}\nfix: ${obstacle.fix}\n${consent}`,
    );
}

/** A tunnel needs both ends. */
export function lackOfMember(member: string): TunnelObstacle {
  return {
    reason: `${member} has no tunnel`,
    fix: 'run "stellwerk setup --tunnel" on each host of the cluster, and then this command again',
  };
}

/** A single host needs no tunnel. If it cannot have one, the findings that setup prints say why. */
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
