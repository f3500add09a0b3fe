import { existsSync, rmSync } from 'node:fs';
import { ensureFile } from '../../../apps/setup/files.ts';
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
