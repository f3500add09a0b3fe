import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { parse } from '../../../src/base/schema.ts';
import { doorTable } from '../../../src/lithos/doors/messages.ts';
import { packetSizes } from '../../../src/lithos/doors/mtu.ts';
import { isTunnelKey, newTunnelKey, publicKeyOf } from '../../../src/lithos/tunnel/keys.ts';
import { configText, keysInSession } from '../../../src/lithos/tunnel/wg.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';

const noWg = missingPrograms('wg');
const key = newTunnelKey();
const peer = { address: '10.83.0.2', endpoint: '192.0.2.2', key };
const tableWith = (...peers: object[]) =>
  parse(doorTable, { version: '', hosts: ['10.83.0.2'], doors: [], tunnel: { address: '10.83.0.1', peers } });

describe('the tunnel of the tree', () => {
  it.skipIf(skipped(noWg === null, 'keys of wg', noWg ?? ''))('derives the same public key as wg', () => {
    expect(isTunnelKey(key)).toBe(true);
    expect(publicKeyOf(key)).toBe(execFileSync('wg', ['pubkey'], { input: key, encoding: 'utf8' }).trim());
  });

  it.each([
    [{ key: `${key}\nAllowedIPs = 0.0.0.0/0` }, 'key'],
    [{ endpoint: 'example.test' }, 'endpoint'],
    [{ endpoint: 'fe80::1%eth0' }, 'endpoint'],
    [{ address: '192.0.2.7' }, 'address'],
    [{ address: '10.83.0.0/21' }, 'address'],
  ])('refuses a peer with %o', (wrong, field) => {
    expect(() => tableWith({ ...peer, ...wrong })).toThrow(`tunnel.peers.0.${field}: expected`);
  });

  it('writes IPv6 endpoints in brackets, and leaves out peers without a key', () => {
    const { tunnel } = tableWith({ ...peer, endpoint: '2001:db8::2' }, { address: '10.83.0.3', endpoint: '192.0.2.3' });
    expect(configText(key, tunnel!).match(/^Endpoint.*/gm)).toEqual(['Endpoint = [2001:db8::2]:8384']);
  });

  it('counts only handshakes of the last three minutes', () => {
    expect([...keysInSession('a\t0\nb\t1000\nc\t700\n', 1_100_000)]).toEqual(['b']);
  });
});

describe('the sizes of packets', () => {
  const sizes = (table: Parameters<typeof packetSizes>[0], usual: number | null, others: Record<string, number> = {}) =>
    Object.values(packetSizes(table, (address) => others[address] ?? usual));

  it('follow the default route, but not above 1500', () => {
    expect([null, 9001, 1400].map((mtu) => sizes(null, mtu)[0])).toEqual([1500, 1500, 1400]);
  });

  it('leave room for the headers and the padding of the tunnel on the narrowest way', () => {
    const table = tableWith(peer, { ...peer, endpoint: '2001:db8::2' });
    expect(sizes(tableWith(peer), 1500)).toEqual([1500, 1420, 1420]);
    expect(sizes(table, 1500)).toEqual([1500, 1408, 1408]);
    expect(sizes(table, 1500, { '192.0.2.2': 1450 })).toEqual([1500, 1376, 1376]);
    expect(sizes(table, 1400)).toEqual([1400, 1312, 1312]);
  });

  it('follow a narrow private network without a tunnel', () => {
    const table = { version: '', hosts: ['10.0.0.2'], doors: [] };
    expect(sizes(table, 1500, { '10.0.0.2': 1450 }).slice(0, 2)).toEqual([1500, 1450]);
  });
});
