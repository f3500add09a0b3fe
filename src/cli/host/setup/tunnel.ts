import { existsSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ensureFile } from '../../../apps/setup/files.ts';
import type { TreeClient } from '../../../lithos/tree/client.ts';
import { newTunnelKey, tunnelKeyFile } from '../../../lithos/tunnel/keys.ts';
import { tunnelObstacle } from '../doctor/tunnel.ts';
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

/** The tree repeats a failed attempt after 3 s. */
const repairMs = 10_000;

/** A tree that has wanted its tunnel before setup, as after a restore, reports that failure until its next attempt. */
export async function awaitTunnel(tree: TreeClient): Promise<void> {
  const problem = async () => (await tree.status().catch(() => null))?.tunnel?.problem;
  const deadlineMs = performance.now() + repairMs;
  while (performance.now() < deadlineMs && (await problem())) await sleep(250);
}
