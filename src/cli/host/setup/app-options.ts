import { X509Certificate } from 'node:crypto';
import { type Command, InvalidArgumentError } from 'commander';
import { isDomain } from '../../../apps/model/domain-names.ts';
import { type Choices, isChoice } from '../../../apps/setup/choices.ts';
import { readTextFile } from '../../../base/text-file.ts';

/** They have no defaults here, because an option that is left out keeps its earlier value. */
export function withAppOptions(command: Command): Command {
  return command
    .option('--domain <name>', 'apps answer at APP.NAME unless they name a domain; applies to all hosts', domain)
    .option('--http <port>', 'port of the router for HTTP (default: 80)', port)
    .option('--https <port>', 'port of the router for HTTPS (default: 443)', port)
    .option('--router', 'undo --no-router')
    .option('--no-router', 'run apps, but no nginx, on this host')
    .option('--firewall', 'undo --no-firewall')
    .option('--no-firewall', 'do not add or change rules for ufw, firewalld and Docker')
    .option(
      '--trusted-proxy <network>',
      'address or network of a proxy that may name the client, "cloudflare", or "none"; may be repeated',
      proxies,
    )
    .option('--refresh-cloudflare', 'fetch the present addresses for --trusted-proxy cloudflare')
    .option(
      '--proxy-protocol <ports>',
      'two further ports, for HTTP and HTTPS, that take the PROXY protocol from trusted proxies, or "none"',
      (text: string) =>
        checked('proxyProtocol', text === 'none' ? [] : text.split(',').map(Number), 'two ports, such as 8080,8443'),
    )
    .option(
      '--acme <url>',
      'directory of the certificate authority, whose terms you accept, or "off" (default: that of Let\'s Encrypt)',
      (text: string) => checked('acme', text, 'a URL that begins with https://, or "off"'),
    )
    .option('--ca-file, --acme-roots <file>', 'PEM certificates with which to verify the server of --acme', roots)
    .option('--tunnel', 'encrypt the connections of apps between hosts with WireGuard (default in a new cluster)')
    .option('--no-tunnel', 'join or continue without it, in clear text; open connections to other hosts break')
    .option(
      '--image-mode',
      'let apps run with a writable root, and as root of their own ids (default in a new cluster)',
    )
    .option('--no-image-mode', 'undo --image-mode; apps that use it cannot start here any more')
    .option(
      '--publish-ports <ranges>',
      'ports that apps may publish, or "none" (default in a new cluster: 1024-19999,25000-32767)',
      (text: string) =>
        checked('publishPorts', text === 'none' ? [] : text.split(','), 'ports and ranges, such as 25,1024-19999'),
    )
    .option('--ssh-user <name>', 'account to create for deployments through ssh (default: deploy)', (text: string) =>
      checked('sshUser', text, 'lower-case letters, digits, _ and -'),
    );
}

function checked<T>(name: keyof Choices, value: T, expected: string): T {
  if (isChoice[name](value)) return value;
  throw new InvalidArgumentError(`Expected ${expected}.`);
}

function port(text: string): number {
  return checked('http', Number(text), 'a port from 1 to 65535');
}

function proxies(text: string, before: readonly string[] = []): readonly string[] {
  if (text === 'none') return [];
  return checked(
    'trustedProxy',
    [...before, ...text.split(',')],
    'an address, a network such as 10.0.0.0/24, or "cloudflare"',
  );
}

function domain(text: string): string {
  const name = text.toLowerCase();
  if (isDomain(`app.${name}`)) return name;
  throw new InvalidArgumentError('Expected a DNS name without "*.", such as apps.example.com.');
}

/** Returns only the certificates, because the file may also contain a private key and the copy is public. */
function roots(file: string): string {
  try {
    const blocks = readTextFile(file).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
    if (blocks === null) throw new Error('It contains no certificate in PEM.');
    return blocks.map((block) => new X509Certificate(block).toString()).join('');
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
}
