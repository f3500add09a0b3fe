// Validates what the agent sends. It has fewer privileges than the tree.
import { isIP, isIPv4 } from 'node:net';
import { namePattern, sandboxNamePattern } from '../config/common.ts';
import { expect, fieldsOf, integerOf, listOf } from '../tree/fields.ts';
import { type TunnelPeer, type TunnelTable, tunnelNetwork } from '../tunnel/api.ts';
import { isTunnelKey } from '../tunnel/keys.ts';
import {
  type CheckVerdicts,
  type Door,
  type DoorTable,
  doorPorts,
  type Member,
  type NamedPort,
  type NamedProcess,
  type Port,
  type Publication,
} from './api.ts';
import { containerNetwork, contains } from './networks.ts';

/** Omits addresses that no door can use, so that the doors of this host still work. */
function hostsOf(values: readonly unknown[], key: string): readonly string[] {
  return values.flatMap((value) => {
    expect(typeof value === 'string' && isIP(value) !== 0, key, 'IP addresses');
    const isLocal = [containerNetwork, '127.0.0.0/8', '0.0.0.0/8'].some((network) => contains(network, value));
    return isIPv4(value) && !isLocal ? [value] : [];
  });
}

function remoteOf(value: unknown, key: string): Door['remote'] {
  const counts = Object.entries(fieldsOf(value, key));
  return Object.fromEntries(counts.map(([host, count]) => [host, integerOf(count, key, 0, 65_535)]));
}

function textOf(value: unknown, key: string): string {
  expect(typeof value === 'string', key, 'a text');
  return value;
}

/** These names are written into hosts files. */
function processOf(value: unknown, key: string): Pick<NamedProcess, 'sandbox' | 'name'> {
  const fields = fieldsOf(value, key);
  const [sandbox, name] = [textOf(fields.sandbox, `${key}.sandbox`), textOf(fields.name, `${key}.name`)];
  expect(sandboxNamePattern.test(sandbox) && namePattern.test(name), key, 'names of letters, digits, _ and -');
  return { sandbox, name };
}

function portOf(value: unknown, key: string): Port {
  const { protocol, port } = fieldsOf(value, key);
  expect(protocol === 'tcp' || protocol === 'udp', `${key}.protocol`, 'tcp or udp');
  return { protocol, port: integerOf(port, `${key}.port`, 1, 65_535) };
}

function namedPortOf(value: unknown, key: string): NamedPort {
  const { door, remote } = fieldsOf(value, key);
  return {
    ...portOf(value, key),
    door: integerOf(door, `${key}.door`, doorPorts.first, doorPorts.last),
    remote: remoteOf(remote, `${key}.remote`),
  };
}

function namedProcessOf(value: unknown, key: string): NamedProcess {
  const { local, ports } = fieldsOf(value, key);
  return {
    ...processOf(value, key),
    local: listOf(local, `${key}.local`, textOf),
    ports: listOf(ports, `${key}.ports`, namedPortOf),
  };
}

function publicationOf(value: unknown, key: string): Publication {
  const target = integerOf(fieldsOf(value, key).target, `${key}.target`, 1, 65_535);
  return { ...processOf(value, key), ...portOf(value, key), target };
}

function memberOf(value: unknown, key: string): Member {
  const { name, host, isDown } = fieldsOf(value, key);
  return {
    name: textOf(name, `${key}.name`),
    ...(host !== undefined && { host: textOf(host, `${key}.host`) }),
    ...(isDown === true && { isDown }),
  };
}

function doorOf(value: unknown, index: number): Door {
  const key = `doors[${index}]`;
  const { port, sandbox, name, remote, members, sampled, sleep } = fieldsOf(value, key);
  expect(typeof sandbox === 'string' && typeof name === 'string', key, 'a sandbox and a name');
  return {
    port: integerOf(port, `${key}.port`, doorPorts.first, doorPorts.last),
    sandbox,
    name,
    remote: remoteOf(remote, `${key}.remote`),
    ...(members !== undefined && { members: listOf(members, `${key}.members`, memberOf) }),
    ...(sampled !== undefined && { sampled: listOf(sampled, `${key}.sampled`, memberOf) }),
    ...((sleep === 'allowed' || sleep === 'suspended') && { sleep }),
  };
}

function tunnelAddressOf(value: unknown, key: string): string {
  const holds = typeof value === 'string' && isIPv4(value) && contains(tunnelNetwork, value);
  expect(holds, key, `an address in ${tunnelNetwork}`);
  return value;
}

/** These values are written into the configuration of WireGuard. */
function tunnelPeerOf(value: unknown, place: string): TunnelPeer {
  const { address, endpoint, key } = fieldsOf(value, place);
  const isEndpoint = typeof endpoint === 'string' && isIP(endpoint) !== 0 && !endpoint.includes('%');
  expect(isEndpoint, `${place}.endpoint`, 'an IP address');
  const peer = { address: tunnelAddressOf(address, `${place}.address`), endpoint };
  if (key === undefined) return peer;
  expect(typeof key === 'string' && isTunnelKey(key), `${place}.key`, 'a key of WireGuard');
  return { ...peer, key };
}

function tunnelOf(value: unknown): TunnelTable {
  const { address, peers } = fieldsOf(value, 'tunnel');
  return { address: tunnelAddressOf(address, 'tunnel.address'), peers: listOf(peers, 'tunnel.peers', tunnelPeerOf) };
}

export function parseDoorTable(value: unknown): DoorTable {
  const fields = fieldsOf(value, 'table');
  const { version, address, hosts, closed, ways, tunnel, lost = [], doors, names = [], published = [] } = fields;
  expect(typeof version === 'string', 'version', 'a text');
  expect(Array.isArray(hosts) && Array.isArray(lost) && Array.isArray(doors), 'hosts, lost, doors', 'lists');
  const [own] = hostsOf(address === undefined ? [] : [address], 'address');
  const table = {
    version,
    hosts: hostsOf(hosts, 'hosts'),
    ...(closed !== undefined && { closed: hostsOf(listOf(closed, 'closed', textOf), 'closed') }),
    ...(ways !== undefined && { ways: hostsOf(listOf(ways, 'ways', textOf), 'ways') }),
    ...(tunnel !== undefined && { tunnel: tunnelOf(tunnel) }),
    lost: hostsOf(lost, 'lost'),
    doors: doors.map(doorOf),
    names: listOf(names, 'names', namedProcessOf),
    published: listOf(published, 'published', publicationOf),
  };
  return own === undefined ? table : { ...table, address: own };
}

export function parseVerdicts(value: unknown): CheckVerdicts {
  return Object.fromEntries(
    Object.entries(fieldsOf(value, 'verdicts')).map(([name, verdict]) => {
      const { pid, ok } = fieldsOf(verdict, name);
      expect(typeof pid === 'number' && typeof ok === 'boolean', name, 'pid and ok');
      return [name, { pid, ok }];
    }),
  );
}
