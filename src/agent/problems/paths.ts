import type { BlockedPeer } from '../../apps/host/paths/decide.ts';
import { doorPorts } from '../../lithos/doors/api.ts';
import { type Blockage, blockageText } from '../../lithos/paths/api.ts';
import { tunnelPort } from '../../lithos/tunnel/api.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

/** The results of the continuous path tests. */
export function pathFindings({ tree, apps }: Pick<NodeFacts, 'tree' | 'apps'>): readonly Finding[] {
  const blocked = tree.kind === 'answers' ? tree.paths?.blocked : null;
  const own: readonly Finding[] = blocked
    ? [
        {
          ...declared('firewall', { fix: blocked.fix }),
          message: `On this host, ${blockageText(blocked)}`,
        },
      ]
    : [];
  // A lost address explains every failed test, and has its own problem.
  if (apps?.missingAddress !== undefined) return own;
  const { hostname = '', peers = [] } = apps?.paths ?? {};
  return [...own, ...peers.flatMap((peer) => [ports, tunnel, mtu, gossip].flatMap((check) => check(hostname, peer)))];
}

const verbs: Readonly<Record<Blockage, string>> = {
  dropped: 'drops',
  rejected: 'rejects',
  refused: 'rejects',
  stalled: 'drops',
};

function ports(own: string, { hostname, paths, way, isTunnelSilent, cause }: BlockedPeer): readonly Finding[] {
  const numbers = [...paths.keys()].filter((path) => typeof path === 'number').sort((a, b) => a - b);
  const door = isTunnelSilent || paths.get('door') === 'stalled' ? undefined : paths.get('door');
  const how = paths.get(numbers[0] ?? 'door');
  // That host reports its own firewall, which explains its doors.
  if (how === undefined || (numbers.length === 0 && (door === undefined || cause !== null))) return [];
  const ofAgent = numbers.length === 0 ? [] : [`TCP ${numbers.join(', ')}`];
  const doors = way?.isTunnel ? `UDP ${tunnelPort}` : `TCP and UDP ${doorPorts.first}-${doorPorts.last}`;
  const what = [
    ...ofAgent,
    ...(door === undefined ? [] : [`the ports of apps${way?.isTunnel ? ` (tunnel, ${doors})` : ''}`]),
  ].join(' and ');
  const closed = [...ofAgent, ...(door === undefined ? [] : [doors])].join(' and ');
  const firewall = cause === null ? 'a firewall on one of them or between them' : `${cause} on that host`;
  // An agent names its ports before it has opened all of them.
  const mayBeClosed = numbers.some((port) => paths.get(port) === 'refused');
  const otherwise = mayBeClosed ? ', or nothing listens there' : '';
  return [
    {
      ...declared('path-blocked', {
        where: cause === null ? `${hostname} and ${own}` : hostname,
        ports: closed,
        ...(mayBeClosed && { closedOn: hostname }),
      }),
      host: hostname,
      from: own,
      subject: `${own} ports`,
      message: `${own} cannot connect to ${what} on ${hostname}: ${firewall} ${verbs[how]} the packets${otherwise}`,
    },
  ];
}

function tunnel(own: string, { hostname, paths, isTunnelSilent }: BlockedPeer): readonly Finding[] {
  if (!isTunnelSilent || !paths.has('door')) return [];
  return [
    {
      ...declared('path-blocked', { where: 'both hosts', ports: `UDP ${tunnelPort}` }),
      host: hostname,
      from: own,
      subject: `${own} tunnel`,
      message: `${own} cannot connect to the apps on ${hostname}: the tunnel gets no handshake, so a firewall probably blocks UDP ${tunnelPort}`,
    },
  ];
}

function mtu(own: string, { hostname, paths }: BlockedPeer): readonly Finding[] {
  if (paths.get('door') !== 'stalled') return [];
  return [
    {
      ...declared('path-mtu'),
      host: hostname,
      subject: own,
      message: `Small packets pass between ${own} and ${hostname}, but large ones are lost: the MTU of the network is smaller than that of the hosts' interfaces`,
    },
  ];
}

function gossip(own: string, { hostname, paths, gossipPort }: BlockedPeer): readonly Finding[] {
  if (!paths.has('gossip')) return [];
  return [
    {
      ...declared('path-blocked', { where: 'both hosts', ports: `UDP ${gossipPort}` }),
      subject: `${hostname} gossip`,
      message: `${own} gets no gossip directly from ${hostname}, whose agent answers over TCP: a firewall probably blocks UDP ${gossipPort}`,
    },
  ];
}
