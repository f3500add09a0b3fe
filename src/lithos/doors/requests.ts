// Validates what the agent sends. It has fewer privileges than the tree.
import { isIP, isIPv4 } from 'node:net';
import { BadRequest } from '../tree/bad-request.ts';
import { type CheckVerdicts, type Door, type DoorTable, doorPorts } from './api.ts';
import { containerNetwork, contains } from './networks.ts';

function expect(holds: boolean, key: string, what: string): asserts holds {
  if (!holds) throw new BadRequest(`${key}: expected ${what}`);
}

function fieldsOf(value: unknown, key: string): Readonly<Record<string, unknown>> {
  expect(typeof value === 'object' && value !== null && !Array.isArray(value), key, 'an object');
  return value as Readonly<Record<string, unknown>>;
}

function integerOf(value: unknown, key: string, first: number, last: number): number {
  const holds = typeof value === 'number' && Number.isInteger(value) && value >= first && value <= last;
  expect(holds, key, `an integer from ${first} to ${last}`);
  return value;
}

/** Omits addresses that no door can use, so that the doors of this host still work. */
function hostsOf(values: readonly unknown[], key: string): readonly string[] {
  return values.flatMap((value) => {
    expect(typeof value === 'string' && isIP(value) !== 0, key, 'IP addresses');
    const isLocal = [containerNetwork, '127.0.0.0/8', '0.0.0.0/8'].some((network) => contains(network, value));
    return isIPv4(value) && !isLocal ? [value] : [];
  });
}

function doorOf(value: unknown, index: number): Door {
  const key = `doors[${index}]`;
  const { port, sandbox, name, remote } = fieldsOf(value, key);
  expect(typeof sandbox === 'string' && typeof name === 'string', key, 'a sandbox and a name');
  const counts = Object.entries(fieldsOf(remote, `${key}.remote`));
  return {
    port: integerOf(port, `${key}.port`, doorPorts.first, doorPorts.last),
    sandbox,
    name,
    remote: Object.fromEntries(counts.map(([host, count]) => [host, integerOf(count, `${key}.remote`, 0, 65_535)])),
  };
}

export function parseDoorTable(value: unknown): DoorTable {
  const { version, address, hosts, lost = [], doors } = fieldsOf(value, 'table');
  expect(typeof version === 'string', 'version', 'a text');
  expect(Array.isArray(hosts) && Array.isArray(lost) && Array.isArray(doors), 'hosts, lost, doors', 'lists');
  const [own] = hostsOf(address === undefined ? [] : [address], 'address');
  const table = { version, hosts: hostsOf(hosts, 'hosts'), lost: hostsOf(lost, 'lost'), doors: doors.map(doorOf) };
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
