import { isIPv4 } from 'node:net';
import type { AppsState, HostState } from '../../apps/model/state.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

/** The leader reports the hosts whose connections to others do not use the tunnel, although they should. */
export function tunnelFindings({ apps }: Pick<NodeFacts, 'apps'>): readonly Finding[] {
  const state = apps?.state ?? null;
  if (state === null || Object.keys(state.hosts).length < 2) return [];
  return Object.entries(state.hosts).flatMap(([host, entry]) => {
    const found = sharedKey(host, entry, state) ?? findingOf(entry, state);
    return found === null ? [] : [{ ...found, host }];
  });
}

/** A copy of a disk may have the key of the original. */
function sharedKey(name: string, { tunnel }: HostState, { hosts }: AppsState): Finding | null {
  const twin =
    tunnel?.key && Object.keys(hosts).find((each) => each !== name && hosts[each]?.tunnel?.key === tunnel.key);
  if (!twin) return null;
  return {
    ...declared('tunnel-key-twice'),
    message: `This host has the same tunnel key as ${twin}, as copies of one disk do. Connections of apps to both fail.`,
  };
}

function findingOf(host: HostState, { hosts }: AppsState): Finding | null {
  const [hasIPv4, hasTunnel] = [isIPv4(host.address), host.tunnel !== undefined];
  if (hasTunnel && host.tunnel?.stage !== 'trying') return null;
  if (hasIPv4 && Object.values(hosts).every(({ tunnel }) => tunnel === undefined)) return null;
  const effect = hasIPv4
    ? 'Connections between its apps and other hosts are not encrypted.'
    : 'Its apps and other hosts cannot reach each other, because its address is not IPv4.';
  return {
    ...declared('tunnel-unused', { hasIPv4, hasTunnel }),
    message: `This host ${hasTunnel ? 'has not switched to its tunnel yet' : 'has no tunnel'}. ${effect}`,
  };
}
