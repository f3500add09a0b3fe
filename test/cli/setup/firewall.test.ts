import { describe, expect, it } from 'vitest';
import { lostByReload, parseZones, wantedServices } from '../../../src/cli/host/firewall/firewalld.ts';
import { needsOf } from '../../../src/cli/host/firewall/needs.ts';
import { ufwCommands, ufwRules } from '../../../src/cli/host/firewall/ufw.ts';
import { mergeChoices } from '../../../src/cli/host/setup/apps.ts';

const agent = { port: 9000, peerTls: 'required' } as const;
const choices = { http: 8080, https: 443, publishPorts: ['1024-19999'] };
const host = { clusterInterface: 'eth1', hasRouter: true, hasTunnel: true };

it('setup remembers --no-firewall', () => {
  expect([mergeChoices({}, {}).firewall, mergeChoices({}, { firewall: false }).firewall]).toEqual([true, false]);
});

describe('ufw', () => {
  it('opens only the configured ports, and none for a router or a tunnel that the host lacks', () => {
    expect(
      ufwRules(needsOf({ ...agent, syncPort: 7000 }, choices, { ...host, hasRouter: false, hasTunnel: false }), false),
    ).toEqual([
      'route allow in on lithos-+',
      'route allow out on lithos-+',
      'allow in on lithos-+ to any port 53',
      ...['9000/tcp', '9002/tcp', '7000/tcp', '9000/udp'].map((port) => `allow ${port}`),
    ]);
    expect(ufwRules(needsOf(agent, choices, host), false)).toEqual(
      expect.arrayContaining([
        'allow 8080/tcp',
        'allow 8384/udp',
        'route allow out on eth1 to any port 20000:24999 proto udp',
      ]),
    );
  });

  it('gets rules for outgoing packets if it denies them', () => {
    expect(ufwRules(needsOf(agent, choices, host), true)).toEqual(
      expect.arrayContaining(['allow out on lithos-+', 'allow out 9002/tcp']),
    );
  });

  it('loses outdated rules of setup, and keeps all rules of the administrator', () => {
    const added = `Added user rules (see 'ufw status' for running firewall):
ufw allow 22/tcp
ufw deny log 443/tcp comment 'not yet'
ufw allow 80/tcp comment 'stellwerk'
ufw allow 8379/tcp comment 'stellwerk'
ufw route allow out on eth0 comment 'stellwerk'`;
    expect(ufwCommands(added, ['allow 8379/tcp', 'allow 8080/tcp', 'allow 443/tcp'])).toEqual([
      'allow 8080/tcp comment stellwerk',
      'delete allow 80/tcp',
      'route delete allow out on eth0',
    ]);
  });
});

describe('firewalld', () => {
  const zones = (ofPublic = '', ofInternal = 'eth1') =>
    parseZones(`internal (active)
  interfaces: ${ofInternal}
  services: ssh

public (default, active)
  interfaces: eth0
  services: dhcpv6-client ssh
${ofPublic}`);

  it('opens the ports of the cluster only in the zone of its interface', () => {
    expect(wantedServices(zones(), 'public', { cluster: 'eth1', internet: 'eth2' })).toEqual([
      ['internal', 'stellwerk'],
      ...['internal', 'public', 'stellwerk'].map((zone) => [zone, 'stellwerk-router']),
    ]);
  });

  it('is not reloaded while a temporary rule lets somebody in', () => {
    const lost = (running: string) => lostByReload(zones(running), zones(), 'public');
    expect(lost('  ports: 2222/tcp')).toEqual(['ports: 2222/tcp in the zone public']);
    expect(lost('  rich rules: \n\trule service name="ssh" accept')).toHaveLength(1);
    expect(lost('  rich rules: \n\trule family="ipv4" source address="192.0.2.1" reject')).toEqual([]);
    expect(lostByReload(zones(), zones('', ''), 'public')).toEqual(['interfaces: eth1 in the zone internal']);
  });
});
