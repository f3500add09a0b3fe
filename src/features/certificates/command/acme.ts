import { Command, InvalidArgumentError, Option } from 'commander';
import { sealCredentials } from '../../../apps/model/credentials.ts';
import { joinAddr, splitAddr } from '../../../base/address.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { appsWildcard, readVariables } from '../../../cli/apps/dns-options.ts';
import { acmeView, awaitOrders, changeMs, orderText, withOrderDeadline } from '../../../cli/apps/orders.ts';
import { duration } from '../../../cli/remote/duration-option.ts';
import { type RemoteOptions, type WaitOptions, withRemoteOptions } from '../../../cli/remote/options.ts';
import { onCluster, type Session } from '../../../cli/remote/session.ts';
import { call } from '../../../client/call.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import type { BodyOf } from '../../../http/endpoint.ts';
import { askLine, canAsk } from '../../../terminal/ask.ts';
import { type AcmeView, acmeCredentials, type OrderView } from '../acme-api.ts';

interface DnsOptions extends WaitOptions {
  readonly credentials?: string;
  readonly fromIngress?: true;
  readonly lego?: true;
  readonly zone?: readonly string[];
  readonly resolver?: readonly string[];
  readonly propagation?: number;
  readonly remove: boolean;
}

export function acmeCommand(): Command {
  const command = new Command('stellwerk acme').description(
    'Configure how the cluster orders certificates: DNS providers for wildcards, and the account',
  );
  const status = command.command('status').description('Show the authority, the DNS providers and the orders');
  withRemoteOptions(status).action((options: RemoteOptions) => onCluster('acme status', options, showStatus));

  const dns = command
    .command('dns')
    .description('Order certificates by DNS-01 through a DNS provider, and wait for them')
    .argument('<provider>', 'cloudflare, rfc2136, hook, or a code of "lego dnshelp", such as route53')
    .argument('[names...]', 'certificates to keep, such as *.example.com (default: the wildcard of the apps)')
    .option(
      '--credentials <file>',
      "lines NAME=VALUE with the provider's variables (default: standard input; none for hook)",
    )
    .addOption(
      new Option('--from-ingress', 'use the credentials of "ingress dns", and by default its names').conflicts([
        'credentials',
        'lego',
      ]),
    )
    .option('--lego', 'let lego set the records for cloudflare or rfc2136')
    .option('--zone <domain>', 'let every route at or below this domain have a certificate; may be repeated', added)
    .option('--resolver <address>', 'DNS server that sees the zone as the authority does; may be repeated', resolvers)
    .option('--propagation <duration>', 'wait this long for a record instead of asking the name servers', duration)
    .option('--remove', 'delete the provider and its credentials; its certificates stay until they expire', false);
  withOrderDeadline(withRemoteOptions(dns)).action((code: string, names: readonly string[], options: DnsOptions) =>
    onCluster('acme dns', options, (session) => setProvider(session, code, names, options)),
  );
  withNotes(dns, {
    text: [
      'It needs an administrator. cloudflare, rfc2136 and hook take the variables of "ingress dns". Other providers and variables need lego on each host that can become the leader. The command replaces all earlier settings of this provider. It seals the credentials before they leave this machine. NAME_FILE=PATH takes the value of NAME from a local file.',
    ],
    exitStatus: [
      ['0', 'the provider is set, and all names have a certificate'],
      ['1', 'refused; the cluster keeps its settings'],
      ['4', 'the provider is set, but an order has failed or has not ended'],
    ],
    examples: [
      ['stellwerk acme dns cloudflare --from-ingress', 'Certificates for the names that follow the routers.'],
      ["stellwerk acme dns route53 '*.apps.example.com' --credentials aws.env", 'One certificate for all apps.'],
      ['stellwerk acme dns rfc2136 --zone corp.example.com < tsig.env', 'Certificates for internal names.'],
    ],
  });

  const bind = command
    .command('bind')
    .description('Create the account with an external account binding; reads its HMAC key from standard input')
    .argument('[key-id]', 'as the authority has issued it')
    .option('--remove', 'delete the binding; the account stays', false);
  withRemoteOptions(bind).action((keyId: string | undefined, options: RemoteOptions & { readonly remove: boolean }) => {
    if (options.remove === (keyId !== undefined)) bind.error('error: expected either a key id or --remove');
    return onCluster('acme bind', options, (session) => setBinding(session, keyId));
  });
  return command;
}

function added(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text.toLowerCase()];
}

function resolvers(text: string, before: readonly string[] = []): readonly string[] {
  const addr = [text, joinAddr(text, 53)].find((each) => splitAddr(each) !== null);
  if (addr === undefined) throw new InvalidArgumentError('Expected an IP address, with or without a port.');
  return [...before, addr];
}

async function showStatus({ cluster, print }: Session): Promise<number> {
  const view = await acmeView(cluster);
  const { authority, binding, providers, certificates } = view;
  print(
    view,
    `authority: ${authority ?? 'none (stellwerk setup --acme URL)'}`,
    ...(binding === null ? [] : [`binding: key ${binding.keyId} at ${binding.authority}`]),
    ...providers.map(({ code, names, zones, ...rest }) => {
      return `DNS provider ${code}: ${[...names, ...zones.map((zone) => `all names in ${zone}`)].join(', ')}${wayText(rest)}`;
    }),
    ...certificates.map(orderText),
  );
  return exits.fine;
}

function wayText({ isBuiltIn, fromIngress }: Partial<AcmeView['providers'][number]>): string {
  return fromIngress ? ' (with the credentials of ingress dns)' : isBuiltIn ? '' : ' (through lego)';
}

async function setProvider(
  session: Session,
  code: string,
  given: readonly string[],
  options: DnsOptions,
): Promise<number> {
  const { cluster, print } = session;
  const post = (body: BodyOf<'POST /v1/acme/dns'>) => call(cluster, 'POST /v1/acme/dns', { body, timeoutMs: changeMs });
  if (options.remove) {
    await post({ code, remove: true });
    print({ code, removed: true }, `The provider ${code} and its credentials are deleted.`);
    return exits.fine;
  }
  const { zone: zones = [], resolver = [], propagation = null, credentials, fromIngress, lego } = options;
  const isHook = code === 'hook';
  if (isHook && lego) throw new UsageError('--lego does not apply to hook');
  const listed = given.length + zones.length > 0 ? given.map((name) => name.toLowerCase()) : undefined;
  const names = listed ?? (fromIngress ? undefined : [await appsWildcard(session)]);
  const read = async () => (isHook && credentials === undefined ? '{}' : readVariables(credentials));
  const access = fromIngress ? { fromIngress } : { sealed: await sealedFor(session, read), lego };
  const view = await post({ code, names, zones, resolvers: resolver, propagationMs: propagation, ...access });
  const stored = view.providers.find((each) => each.code === code);
  print({ code, names: stored?.names ?? names, zones }, `The provider ${code} is set${stored ? wayText(stored) : ''}.`);
  const orders = await awaitOrders(cluster, options.deadline, ({ provider }) => provider === code);
  for (const order of orders) print(order, orderText(order));
  const isFine = ({ notAfter, problem }: OrderView): boolean => notAfter !== null && problem === null;
  return orders.every(isFine) ? exits.fine : exits.partly;
}

async function setBinding(session: Session, keyId: string | undefined): Promise<number> {
  const body = keyId === undefined ? { remove: true as const } : { keyId, sealed: await sealedFor(session, readKey) };
  const { binding } = await call(session.cluster, 'POST /v1/acme/binding', { body, timeoutMs: changeMs });
  session.print(
    { binding },
    binding ? `The cluster has an account at ${binding.authority}` : 'The binding is deleted.',
  );
  return exits.fine;
}

async function readKey(): Promise<string> {
  const key = canAsk() ? await askLine('HMAC key: ', false) : readTextFile(0).trim();
  if (!/^[\w+/-]+=*$/.test(key)) throw new UsageError('expected the HMAC key in base64url on standard input');
  return key;
}

async function sealedFor({ cluster }: Session, read: () => Promise<string>): Promise<string> {
  const { publicKey } = await acmeView(cluster);
  if (publicKey === null) throw new Error('this host is not set up for apps; run there: stellwerk setup');
  return sealCredentials(acmeCredentials, await read(), publicKey);
}
