import { Argument, Command } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { noun } from '../../../cli/program/noun.ts';
import { duration } from '../../../cli/remote/duration-option.ts';
import { type RemoteOptions, withRemoteOptions } from '../../../cli/remote/options.ts';
import { onCluster } from '../../../cli/remote/session.ts';
import { unconfirmedExit } from '../../../client/exits.ts';
import { type ProviderCode, providerCodes, usualTtl } from '../api.ts';
import { type AddressOptions, setAddress } from './address.ts';
import { type DnsOptions, type RouterOptions, setProvider, setRouter } from './dns.ts';
import { showIngress } from './view.ts';

export function ingressCommand(): Command {
  const verbs = [listCommand(), addressCommand(), dnsCommand(), routerCommand()];
  return noun('ingress', 'Route traffic to healthy hosts, by a floating address or by DNS', verbs);
}

function withDeadline(command: Command): Command {
  return withRemoteOptions(
    command.option('--deadline <duration>', 'how long to wait for the result (default: "1 min")', duration, 60_000),
  );
}

function listCommand(): Command {
  const command = withRemoteOptions(
    new Command('list').description('Show the routers, who has each floating address, and what DNS lists'),
  );
  command.action((options: RemoteOptions) => onCluster('ingress list', options, showIngress));
  return withNotes(command, {
    exitStatus: [
      ['0', 'nothing is wrong with the floating addresses and the names, or there are none'],
      ['1', 'it has printed a problem'],
      ['3', 'no agent answered'],
    ],
  });
}

function addressCommand(): Command {
  const command = new Command('address')
    .description('Keep an IP address on one ready router, and wait until one has it')
    .argument(
      '<ip>',
      'an unused IPv4 or IPv6 address in the network of the hosts, or a floating address of the provider',
    )
    .option('--force', 'add it although a check of the hosts or of the network has failed', false)
    .option('--remove', 'take the address off the hosts', false);
  withDeadline(command).action((ip: string, options: AddressOptions) =>
    onCluster('ingress address', options, (session) => setAddress(session, ip, options)),
  );
  return withNotes(command, {
    text: [
      'It needs an administrator, and keepalived on each host with a router. The address leaves a lost host within 5 s, also without a leader. Connections that are open at a move break. A provider learns of a move through the hook /etc/lithos/floating/hook; see docs/reference/ingress.md.',
    ],
    exitStatus: [
      ['0', 'one host has the address; with --remove, none has it'],
      ['1', 'refused; nothing was changed'],
      ['3', 'no agent answered'],
      ['4', `the change is stored, but has not taken effect; or ${unconfirmedExit}`],
    ],
    examples: [['stellwerk ingress address 192.0.2.80', 'Then point the domains of the apps to this address.']],
  });
}

function dnsCommand(): Command {
  const command = new Command('dns')
    .description('Keep the A and AAAA records of names on the ready routers, and wait until they are')
    .addArgument(new Argument('<provider>', 'how the records are changed').choices(providerCodes))
    .argument('[names...]', 'such as shop.example.com or *.example.com (default: the wildcard of the apps)')
    .option(
      '--credentials <file>',
      "lines NAME=VALUE with the provider's variables (default: standard input; none for hook)",
    )
    .option('--ttl <duration>', `how long resolvers keep the records (default: "${usualTtl} s")`, duration)
    .option('--dry-run, --plan', 'show what would change in DNS, and change nothing', false)
    .option('--remove', 'delete the provider and its credentials; the records stay as they are', false);
  withDeadline(command).action((code: ProviderCode, names: readonly string[], options: DnsOptions) => {
    if (options.remove && (names.length > 0 || options.plan))
      command.error('error: --remove takes neither names nor --plan. To drop a name, repeat the command without it');
    return onCluster('ingress dns', options, (session) => setProvider(session, code, names, options));
  });
  return withNotes(command, {
    text: [
      'It needs an administrator, and replaces all earlier settings of this provider. A lost router leaves DNS within 30 s, and resolvers follow within the TTL. The cluster changes only records with an address of a router, and never removes the last one.',
      'rfc2136 takes RFC2136_NAMESERVER, RFC2136_TSIG_KEY, RFC2136_TSIG_SECRET and RFC2136_TSIG_ALGORITHM. cloudflare takes CF_DNS_API_TOKEN. hook runs /etc/verwalter/dns-hook; see docs/reference/ingress.md.',
    ],
    exitStatus: [
      ['0', 'the provider lists the ready routers for all names'],
      ['1', 'refused; the cluster keeps its settings'],
      ['3', 'no agent answered'],
      ['4', `the provider is set, but a name does not follow yet; or ${unconfirmedExit}`],
    ],
    examples: [
      [
        "stellwerk ingress dns cloudflare example.com '*.example.com' --credentials cf.env",
        'A domain and all names below it.',
      ],
      ['stellwerk ingress dns rfc2136 --plan < tsig.env', 'What would change for the domain of the apps.'],
    ],
  });
}

function routerCommand(): Command {
  const command = new Command('router')
    .description('Set the addresses at which visitors reach a router, if its interfaces do not show them')
    .argument('<host>', 'its name')
    .argument('[ips...]', 'its public IPv4 and IPv6 addresses')
    .option('--undo', 'use the addresses of its interfaces again', false);
  withRemoteOptions(command).action((host: string, ips: readonly string[], options: RouterOptions) => {
    if (options.undo === ips.length > 0) command.error('error: expected either addresses or --undo');
    return onCluster('ingress router', options, (session) => setRouter(session, host, ips));
  });
  return withNotes(command, {
    exitStatus: [
      ['0', 'done'],
      ['1', 'the agent refused it'],
      ['3', 'no agent answered'],
      ['4', unconfirmedExit],
    ],
    examples: [['stellwerk ingress router web1 203.0.113.7', 'The provider translates this address to web1.']],
  });
}
