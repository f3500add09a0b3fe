import { isIPv4 } from 'node:net';
import type { AppsState, HostState } from '../../apps/model/state.ts';
import { tunnelPort } from '../../lithos/tunnel/api.ts';
import type { NodeFacts } from './facts.ts';
import type { Finding } from './problem.ts';

/** A switch takes a few seconds if all is well. */
const afterMs = 20_000;

/** The leader reports the hosts whose connections to others do not use the tunnel, although they should. */
export function tunnelFindings({ apps }: Pick<NodeFacts, 'apps'>): readonly Finding[] {
  const state = apps?.state ?? null;
  if (state === null || Object.keys(state.hosts).length < 2) return [];
  return Object.entries(state.hosts).flatMap(([host, entry]) => {
    const found = findingOf(entry, state);
    return found === null ? [] : [{ kind: 'tunnel-unused', host, afterMs, ...found }];
  });
}

function findingOf(host: HostState, { hosts }: AppsState): Pick<Finding, 'severity' | 'message' | 'advice'> | null {
  const severity = isIPv4(host.address) ? 'warning' : 'error';
  const effect = isIPv4(host.address)
    ? 'Connections between its apps and other hosts are not encrypted.'
    : 'Its apps and other hosts cannot reach each other, because its address is not IPv4.';
  if (host.tunnel === undefined) {
    if (severity === 'warning' && Object.values(hosts).every(({ tunnel }) => tunnel === undefined)) return null;
    const advice = 'Run stellwerk setup --tunnel there. See docs/tunnel.md.';
    return { severity, message: `This host has no tunnel. ${effect}`, advice };
  }
  if (host.tunnel.stage !== 'trying') return null;
  const old = Object.keys(hosts).filter((name) => hosts[name]?.level === undefined);
  return {
    severity,
    message: `This host has not switched to its tunnel yet. ${effect}`,
    advice:
      old.length > 0
        ? `Upgrade ${old.join(', ')} first.`
        : `Let UDP ${tunnelPort} pass between all hosts. "wg show" there lists the last handshake with each.`,
  };
}
