// Validates what the agent sends, because the values are written into the configuration of keepalived.
import { isIP, isIPv4 } from 'node:net';
import { containerNetwork, contains } from '../doors/networks.ts';
import { expect, fieldsOf, integerOf, listOf } from '../tree/fields.ts';
import { tunnelNetwork } from '../tunnel/api.ts';
import { type FloatingAddress, type FloatingTable, maxFloatingAddresses, type VrrpProbe } from './api.ts';

const specialNetworks = ['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3', containerNetwork, tunnelNetwork];

/** Whether visitors could reach a host at this address. */
export function mayFloat(ip: string): boolean {
  if (isIPv4(ip)) return !specialNetworks.some((network) => contains(network, ip));
  return isIP(ip) === 6 && /^(?:[23][\da-f]{3}|f[cd][\da-f]{2}):[\da-f:]+$/.test(ip);
}

function ipOf(value: unknown, key: string): string {
  expect(typeof value === 'string' && isIP(value) !== 0 && !value.includes('%'), key, 'an IP address');
  return value;
}

function addressOf(value: unknown, key: string): FloatingAddress {
  const { ip, id, password } = fieldsOf(value, key);
  expect(typeof ip === 'string' && mayFloat(ip), `${key}.ip`, 'a unicast address');
  expect(typeof password === 'string' && /^[A-Za-z\d]{8}$/.test(password), `${key}.password`, '8 letters and digits');
  return { ip, id: integerOf(id, `${key}.id`, 1, 255), password };
}

export function parseVrrpProbe(value: unknown): VrrpProbe {
  const fields = fieldsOf(value, 'probe');
  const [own, peer] = [ipOf(fields.own, 'own'), ipOf(fields.peer, 'peer')];
  expect(isIP(peer) === isIP(own), 'peer', 'an address of the same family');
  return { own, peer, sends: fields.sends === true };
}

export function parseFloatingTable(value: unknown): FloatingTable {
  const fields = fieldsOf(value, 'table');
  const [own, addresses] = [ipOf(fields.own, 'own'), listOf(fields.addresses, 'addresses', addressOf)];
  const peers = listOf(fields.peers, 'peers', ipOf);
  expect(addresses.length <= maxFloatingAddresses, 'addresses', `at most ${maxFloatingAddresses}`);
  expect(!addresses.some(({ ip }) => ip === own || peers.includes(ip)), 'addresses', 'no address of a host');
  return {
    addresses,
    own,
    // keepalived refuses a mix of families.
    peers: peers.filter((peer) => isIP(peer) === isIP(own)),
    port: fields.port === null ? null : integerOf(fields.port, 'port', 1, 65_535),
    isDrained: fields.isDrained === true,
  };
}
