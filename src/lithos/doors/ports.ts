// Decides on which ports the programs of a container or a host listen.
import type { TcpSocket } from '../netlink/tcp-sockets.ts';
import type { Port, Protocol } from './api.ts';

/** `53/udp` */
export function portText({ protocol, port }: Port): string {
  return `${port}/${protocol}`;
}

export function parsePort(text: string): Port {
  return { protocol: text.endsWith('/udp') ? 'udp' : 'tcp', port: Number.parseInt(text, 10) };
}

/** The ports that accept IPv4 at one of the addresses for which `accepts` holds. `tcp` has the listening sockets. */
export function openPorts(
  tcp: readonly TcpSocket[],
  udp: readonly TcpSocket[],
  accepts: (address: string) => boolean,
): readonly Port[] {
  const of = (protocol: Protocol, sockets: readonly TcpSocket[]): readonly Port[] =>
    sockets
      .filter(({ local, isIpv6Only }) => !isIpv6Only && accepts(local.host))
      .map(({ local }) => ({ protocol, port: local.port }));
  return [...of('tcp', tcp), ...of('udp', udp)];
}

/** When each port, as `portText`, was first seen. The ports are sorted. */
export type FirstSeen = ReadonlyMap<string, number>;

export function firstSeenAfter(before: FirstSeen, ports: readonly Port[], nowMs: number): FirstSeen {
  const sorted = ports.toSorted((a, b) => a.port - b.port || a.protocol.localeCompare(b.protocol));
  return new Map(sorted.map(portText).map((text) => [text, before.get(text) ?? nowMs]));
}

/** The default of net.ipv4.ip_local_port_range begins here. */
const firstEphemeralPort = 32_768;
const lastingMs = 900;

/** A UDP client, such as a resolver, looks like a server on an ephemeral port. Such a port counts only if it stays. */
export function lastingPorts(firstSeen: FirstSeen, nowMs: number): readonly string[] {
  return [...firstSeen]
    .filter(([text, sinceMs]) => parsePort(text).port < firstEphemeralPort || nowMs - sinceMs >= lastingMs)
    .map(([text]) => text);
}
