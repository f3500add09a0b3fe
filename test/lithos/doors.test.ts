import { describe, expect, it } from 'vitest';
import { resolversOf, withGatewayResolvers } from '../../src/lithos/dns/resolvers.ts';
import { findPort, freePlace, type Lease, noRun } from '../../src/lithos/doors/lease.ts';
import { rulesetOf } from '../../src/lithos/doors/ruleset.ts';

const lease: Lease = {
  ...noRun,
  name: 'app@shop/web.0',
  sandbox: 'app@shop',
  address: '10.82.1.0',
  link: 'lithos-2',
  isAlive: true,
  wish: { door: { port: 20_000, target: null, drainMs: 0 }, doors: [], networks: [], hostPorts: [], resolvConf: '' },
};
const open: Lease = { ...lease, port: 80, isOpen: true };

function on(host: string, port: number, isIpv6Only = false) {
  return { local: { host, port }, isIpv6Only };
}

describe('the door network', () => {
  it('finds the only port that is reachable over IPv4', () => {
    expect(findPort(lease, [on('::', 80), on('127.0.0.1', 81), on('::', 82, true)])).toBe(80);
    expect(findPort(lease, [on(lease.address, 80), on(lease.address, 80)])).toBe(80);
  });

  it('chooses the lowest of several ports, but keeps that of an open door', () => {
    const both = [on('0.0.0.0', 81), on('0.0.0.0', 80)];
    expect([findPort({ ...lease, port: 81 }, both), findPort({ ...open, port: 81 }, both)]).toEqual([80, 81]);
  });

  it('skips used addresses when it starts over, and reuses names of links', () => {
    const last = freePlace([lease], 65_022);
    expect(last).toMatchObject({ address: '10.82.254.255', link: 'lithos-1' });
    expect(freePlace([lease, last], last.cursor)).toMatchObject({ address: '10.82.1.1', link: 'lithos-3' });
  });

  it('does not lead to an instance whose port now belongs to another sandbox', () => {
    const rules = (sandbox: string) => {
      const table = { version: '', hosts: [], doors: [{ port: 20_000, sandbox, name: 'web', remote: {} }] };
      const { chains } = rulesetOf({ table, leases: [open], resolvers: new Map(), uplinks: [] });
      return chains.find(({ name }) => name === 'door-20000')?.rules;
    };
    expect(rules('app@shop')).toHaveLength(6);
    expect(rules('app@blog')).toEqual([]);
  });

  it('leads the third attempt to another host than the second, although instances change between them', () => {
    const [lost, living] = ['192.0.2.2', '192.0.2.3'];
    const hostsAt = (within: string, remote: Record<string, number>, leases: readonly Lease[]) => {
      const doors = [{ port: 20_000, sandbox: lease.sandbox, name: 'web', remote }];
      const table = { version: '', hosts: [lost, living], doors };
      const { chains } = rulesetOf({ table, leases, resolvers: new Map(), uplinks: [] });
      const rules = chains.find(({ name }) => name === 'door-20000')?.rules ?? [];
      return rules
        .filter((rule) => rule.some((term) => term.kind === 'destination' && term.within === within))
        .flatMap((rule) => rule.flatMap((term) => (term.kind === 'dnat' ? term.address : [])));
    };
    expect(hostsAt('10.82.0.2', { [lost]: 2, [living]: 1 }, [])).toEqual([lost]);
    expect(hostsAt('10.82.0.3', { [lost]: 2, [living]: 1 }, [open])).toEqual([living]);
    expect(hostsAt('10.82.0.3', { [living]: 1, [lost]: 1 }, [])).toEqual([living]);
    expect(hostsAt('10.82.0.2', { [lost]: 1 }, [open])).toEqual([open.address]);
    expect(hostsAt('10.82.0.3', { [lost]: 1 }, [open])).toEqual([lost]);
  });

  it('uses the servers behind systemd-resolved, and keeps the search list', () => {
    const read = (file: string): string => `nameserver ${file === 'own' ? '127.0.0.53' : '192.0.2.1'}\n`;
    expect(resolversOf('own', read)).toEqual(['192.0.2.1']);
    expect(withGatewayResolvers('search lan\nnameserver ::1\nnameserver 10.0.0.1')).toBe(
      'nameserver 10.82.0.1\nsearch lan\n',
    );
  });

  it.each(['', 'search .\n', 'domain .'])(
    'keeps resolvers from searching the name of the sandbox, after %j',
    (list) => {
      const text = `nameserver 10.0.0.1\n${list}`;
      expect(withGatewayResolvers(text)).toBe('nameserver 10.82.0.1\nsearch .\noptions ndots:0\n');
      expect(withGatewayResolvers(text, true)).toBe(`nameserver 10.82.0.1\n${list}`);
    },
  );
});
