import { describe, expect, it } from 'vitest';
import { tunnelFindings } from '../../src/agent/problems/tunnels.ts';
import { doorTable } from '../../src/apps/host/door-table.ts';
import { tunnelFacts } from '../../src/apps/host/tunnel.ts';
import { wayTo } from '../../src/apps/model/ways.ts';
import { Shop } from './scheduled.ts';

const stages = (shop: Shop) => Object.values(shop.state.hosts).map(({ tunnel }) => tunnel?.stage);
const addressOf = (shop: Shop, name: string) => shop.state.hosts[name]?.tunnel?.address;
const tableOf = (shop: Shop, name: string) => doorTable(shop.state, name, new Map(), 0);
const findingsOf = ({ state }: Shop) => tunnelFindings({ apps: { host: [], router: [], state } });

function report(shop: Shop, name: string, isReady = false): void {
  const tunnel = { key: `key of ${name}`, ready: isReady ? addressOf(shop, name) : undefined };
  shop.host(name).more = { tunnel };
}

async function settle(shop: Shop): Promise<void> {
  for (let count = 0; count < 4; count++) await shop.round();
}

async function plainCluster(): Promise<Shop> {
  const shop = new Shop(2);
  await settle(shop);
  return shop;
}

describe('tunnels in the schedule', () => {
  it('gives new hosts distinct addresses, and never lets them use clear text', async () => {
    const shop = new Shop(120);
    for (const host of shop.hosts.values()) host.more = { tunnel: {} };
    await shop.round();
    expect(new Set(stages(shop))).toEqual(new Set(['only']));
    expect(new Set([...shop.hosts.keys()].map((name) => addressOf(shop, name))).size).toBe(120);
    const { hosts, closed } = tableOf(shop, 'h1');
    expect([hosts.filter((each) => each.startsWith('10.83.')).length, hosts.length, closed?.length]).toEqual([
      119, 119, 119,
    ]);
  });

  it('closes the plain way only after all hosts have stopped using it', async () => {
    const shop = await plainCluster();
    for (const name of ['h1', 'h2']) report(shop, name);
    await settle(shop);
    expect([stages(shop), wayTo(shop.state, 'h1', 'h2')?.isTunnel]).toEqual([['trying', 'trying'], false]);
    expect(tableOf(shop, 'h1').hosts).toHaveLength(2);
    expect(findingsOf(shop).map(({ advice }) => advice)).toEqual(Array(2).fill(expect.stringContaining('UDP 8384')));
    shop.host('h2').isStuck = true;
    for (const name of ['h1', 'h2']) report(shop, name, true);
    await settle(shop);
    expect([stages(shop), wayTo(shop.state, 'h1', 'h2')?.isTunnel]).toEqual([['carrying', 'carrying'], true]);
    expect(tableOf(shop, 'h1').hosts).toHaveLength(2);
    shop.host('h2').isStuck = false;
    await settle(shop);
    expect(tableOf(shop, 'h1')).toMatchObject({
      hosts: [addressOf(shop, 'h2')],
      closed: [shop.state.hosts.h2?.address],
    });
    expect(findingsOf(shop)).toEqual([]);
  });

  it('keeps a tunnel whose host is dead, has no tree or loses its handshakes', async () => {
    const shop = new Shop(3);
    for (const name of shop.hosts.keys()) report(shop, name);
    await settle(shop);
    const before = Object.values(shop.state.hosts).map(({ tunnel }) => tunnel);
    shop.host('h2').more = { tunnel: {} };
    shop.host('h3').isDead = true;
    await settle(shop);
    expect(Object.values(shop.state.hosts).map(({ tunnel }) => tunnel)).toEqual(before);
  });

  it('names the hosts without a tunnel', async () => {
    const shop = await plainCluster();
    expect(findingsOf(shop)).toEqual([]);
    report(shop, 'h1');
    await settle(shop);
    report(shop, 'h1', true);
    await settle(shop);
    expect(stages(shop)).toEqual(['only', undefined]);
    expect(findingsOf(shop)).toMatchObject([{ host: 'h2', advice: expect.stringContaining('setup --tunnel') }]);
  });

  it('counts a host as ready when only lost peers are silent', () => {
    const table = {
      version: '',
      hosts: [],
      doors: [],
      lost: ['10.83.0.2'],
      tunnel: { address: '10.83.0.1', peers: [] },
    };
    const status = { key: 'key', problem: null, silent: ['10.83.0.2'] };
    expect(tunnelFacts(table, status).ready).toBe('10.83.0.1');
    expect(tunnelFacts(table, { ...status, silent: ['10.83.0.3'] }).ready).toBeUndefined();
    expect(tunnelFacts(table, { ...status, problem: 'no wg' }).ready).toBeUndefined();
    expect(tunnelFacts(null, { ...status, silent: [] }).ready).toBeUndefined();
  });
});

it('sends the tunnel to the address at which gossip reaches a host, as behind the same NAT', async () => {
  const shop = await plainCluster();
  const [own = '', near = '', ...far] = Object.keys(shop.state.hosts);
  for (const name of [own, near, ...far]) report(shop, name);
  await settle(shop);
  const { tunnel } = doorTable(shop.state, own, new Map(), 0, new Map([[near, '172.31.0.6']]));
  expect(tunnel?.peers.map(({ endpoint }) => endpoint)).toEqual([
    '172.31.0.6',
    ...far.map((name) => shop.state.hosts[name]?.address),
  ]);
});
