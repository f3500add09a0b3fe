// How two hosts reach each other's doors.
import { isIPv4 } from 'node:net';
import type { AppsState, HostState, TunnelState } from './state.ts';

export interface Way {
  readonly address: string;
  readonly isTunnel: boolean;
}

/** Null: there is no way, because doors need IPv4. */
export function wayTo({ hosts }: Pick<AppsState, 'hosts'>, ownName: string, otherName: string): Way | null {
  const [own, other] = [hosts[ownName], hosts[otherName]];
  if (other === undefined) return null;
  if (carries(own?.tunnel) && carries(other.tunnel)) return { address: other.tunnel.address, isTunnel: true };
  return isIPv4(other.address) ? { address: other.address, isTunnel: false } : null;
}

/** Whether the two accept only connections through the tunnel from each other. */
export function isClosed(own: HostState | undefined, other: HostState): boolean {
  return own?.tunnel?.stage === 'only' && other.tunnel?.stage === 'only';
}

function carries(tunnel: TunnelState | undefined): tunnel is TunnelState {
  return tunnel !== undefined && tunnel.stage !== 'trying';
}
