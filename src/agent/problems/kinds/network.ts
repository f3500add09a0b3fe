import { advice, command, stellwerk } from '../../../base/advice.ts';
import { tunnelPort } from '../../../lithos/tunnel/api.ts';
import { kind } from '../model/declaration.ts';

interface UnusedTunnel {
  readonly hasIPv4: boolean;
  readonly hasTunnel: boolean;
}

// The path tests have already waited until a failure lasts, so their kinds have no delay.
export const networkKinds = {
  firewall: kind<{ readonly fix: string }>({
    severity: 'error',
    page: 'host',
    advice: ({ fix }) => `Fix, as root on that host: ${fix}`,
    manual: 'a firewall blocks the [test connections](firewalls.md#path-tests) within a host',
  }),
  'path-blocked': kind<{ readonly where: string; readonly ports: string; readonly closedOn?: string }>({
    severity: 'error',
    page: 'peers',
    advice: ({ where, ports, closedOn }) => [
      closedOn === undefined
        ? ''
        : advice`See on ${closedOn} whether the agent has opened its ports: ${command('ss', '-ltnp')}. If not, read its log: ${command('journalctl', '-u', 'stellwerk-agent')}. `,
      advice`Fix for ufw, firewalld and Docker, as root on ${where}: ${stellwerk('setup')}. In another firewall, such as that of the provider, allow ${ports} between the hosts (docs/reference/firewalls.md).`,
    ],
    manual:
      'a host cannot connect to the ports or the internal proxy of another one, or gets no gossip from it although its agent answers',
  }),
  'path-mtu': kind({
    severity: 'error',
    page: 'peers',
    advice:
      'Find the MTU with tracepath, and set it on the interfaces of both hosts. Or let the network pass the ICMP message "fragmentation needed".',
    manual: 'small packets pass between two hosts, but large ones are lost',
  }),
  'tunnel-key-twice': kind({
    severity: 'error',
    page: 'host',
    causes: { blocksPaths: true },
    advice: advice`Run on one of them: ${command('rm', '/etc/lithos/tunnel.key')} && ${stellwerk('setup')}`,
    manual: 'two hosts have the same key for the [tunnel](tunnel.md)',
  }),
  'tunnel-unused': kind<UnusedTunnel>({
    severity: 'warning',
    // A switch takes a few seconds if all is well.
    afterMs: 20_000,
    except: { applies: ({ hasIPv4 }) => !hasIPv4, severity: 'error', manual: 'for a host without IPv4' },
    page: 'host',
    advice({ hasTunnel }) {
      if (!hasTunnel) return advice`Run ${stellwerk('setup', '--tunnel')} there. See docs/concepts/tunnel.md.`;
      return advice`Let UDP ${String(tunnelPort)} pass between all hosts. "${command('wg', 'show')}" there lists the last handshake with each.`;
    },
    manual: 'a host has not switched to its [tunnel](tunnel.md), or has none although it needs one or others have one',
  }),
  'proxies-differ': kind({
    severity: 'warning',
    // `setup` changes one host after the other.
    afterMs: 300_000,
    page: 'peers',
    advice: advice`Give all routers the same list, as in: ${stellwerk('setup', '--trusted-proxy', '10.0.0.2')}. If only the addresses of Cloudflare differ: ${stellwerk('setup', '--refresh-cloudflare')}`,
    manual: 'the routers trust different [proxies](../guides/behind-a-proxy.md)',
  }),
};
