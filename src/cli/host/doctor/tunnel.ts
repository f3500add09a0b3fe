import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { masterOf } from '../../../apps/setup/host-files.ts';
import { type Advice, advice, adviceText, command, stellwerk } from '../../../base/advice.ts';
import { findProgram } from '../../../base/find-program.ts';
import type { DoorTable } from '../../../lithos/doors/api.ts';
import { readSavedDoors } from '../../../lithos/doors/saved.ts';
import { type TunnelStatus, tunnelPort } from '../../../lithos/tunnel/api.ts';
import { kernelHasWireGuard, networkConflict } from '../../../lithos/tunnel/obstacles.ts';
import type { Finding } from './finding.ts';

const feature = 'tunnel';
const setup = stellwerk('setup');

export interface TunnelObstacle {
  readonly reason: string;
  readonly fix: string;
}

/** Why this host cannot have a tunnel; null: it can. Needs root. The fix ends with the command `then`. */
export function tunnelObstacle(then: Advice = setup): TunnelObstacle | null {
  const conflict = networkConflict();
  if (conflict !== null) return { reason: conflict, fix: adviceText(advice`move that network, then run: ${then}`) };
  const hasModule = kernelHasWireGuard();
  if (!hasModule && !existsSync('/dev/net/tun'))
    return { reason: 'the kernel has neither WireGuard nor TUN', fix: 'boot a kernel with WireGuard' };
  const missing = [
    ...(findProgram('wg') === null ? ['wireguard-tools'] : []),
    ...(hasModule || findProgram('wireguard-go') !== null ? [] : ['wireguard-go']),
  ];
  if (missing.length === 0) return null;
  return {
    reason: `${missing.join(' and ')} ${missing.length > 1 ? 'are' : 'is'} not installed`,
    fix: adviceText(advice`${command('apt-get', 'install', ...missing)} && ${then}`),
  };
}

type Peers = Pick<DoorTable, 'tunnel' | 'lost'>;

/** The table that the tree has applied. */
export function doorTable(lithosMaster: string): DoorTable | null {
  return readSavedDoors(join(masterOf(lithosMaster).runtimeDir, 'doors.json'), () => {}).table;
}

/** The addresses in the cluster of the living hosts that have had no handshake with this one. */
export function withoutHandshake({ silent }: TunnelStatus, table: Peers | null): readonly string[] {
  return (table?.tunnel?.peers ?? [])
    .filter(({ address }) => silent.includes(address) && !table?.lost?.includes(address))
    .map(({ endpoint }) => endpoint);
}

/** For a host that is meant to have a tunnel. `status` is absent until the scheduler has given it an address. */
export function tunnelFinding(
  isSetUp: boolean,
  obstacle: TunnelObstacle | null,
  status: TunnelStatus | undefined,
  table: Peers | null,
): Finding {
  if (!isSetUp) {
    const { reason, fix } = obstacle ?? { reason: 'the tunnel is not set up', fix: adviceText(setup) };
    return { feature, available: false, detail: `connections of apps between hosts are not encrypted: ${reason}`, fix };
  }
  const reason = obstacle?.reason ?? status?.problem ?? null;
  if (reason === null) return peersFinding(status, table);
  return {
    feature,
    available: false,
    detail: `apps cannot reach other hosts: ${reason}`,
    fix: obstacle?.fix ?? adviceText(advice`${setup}; then see ${command('journalctl', '--unit', 'stellwerk-tunnel')}`),
    required: true,
  };
}

function peersFinding(status: TunnelStatus | undefined, table: Peers | null): Finding {
  const detail = `WireGuard on UDP port ${tunnelPort}`;
  if (status === undefined) return { feature, available: true, detail: `${detail}; not in use yet` };
  const silent = withoutHandshake(status, table);
  if (silent.length === 0) return { feature, available: true, detail };
  return {
    feature,
    available: false,
    detail: `the tunnel has had no handshake with ${silent.join(', ')}`,
    fix: adviceText(
      advice`unless ${stellwerk('status')} says that this host was removed, open UDP ${String(tunnelPort)} between the hosts, also in the firewall of the provider. If it is open, run there: ${stellwerk('doctor')}`,
    ),
  };
}
