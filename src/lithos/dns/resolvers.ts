// Containers send DNS queries to the gateway addresses, and the packet filter passes them to the host's resolvers.
import { isIPv4 } from 'node:net';
import { gatewayAddresses } from '../doors/networks.ts';

/** The stub of systemd-resolved answers only on `lo`. The file lists the servers behind it. */
const stub = { address: '127.0.0.53', file: '/run/systemd/resolve/resolv.conf' };

function nameservers(text: string): readonly string[] {
  const named = [...text.matchAll(/^nameserver[ \t]+(\S+)/gm)].map(([, address = '']) => address);
  return named.filter((address) => isIPv4(address)).slice(0, gatewayAddresses.length);
}

/** `read` returns an empty text for a missing file. */
export function resolversOf(file: string, read: (file: string) => string): readonly string[] {
  const own = nameservers(read(file));
  const behind = own.includes(stub.address) ? nameservers(read(stub.file)) : [];
  // The last is the default of resolv.conf(5).
  return [behind, own].find((list) => list.length > 0) ?? ['127.0.0.1'];
}

/** Turns the host's resolv.conf into that of a container. `hasDomain`: the user has given its host name a domain. */
export function withGatewayResolvers(text: string, hasDomain = false): string {
  const own = nameservers(text);
  const used = own.includes(stub.address) ? gatewayAddresses : gatewayAddresses.slice(0, Math.max(1, own.length));
  const rest = text.replace(/^nameserver\b.*\n?/gm, '');
  return used.map((address) => `nameserver ${address}\n`).join('') + (hasDomain ? rest : withSearchList(rest));
}

/**
 * Without a search list, resolvers take the part of the host name after its first dot, which is the name of the sandbox.
 * Older versions of musl fail on the search list `.`, and `ndots:0` makes it skip the list.
 */
function withSearchList(text: string): string {
  if (/^(?:search|domain)[ \t]+\.?[^\s.]/m.test(text)) return text;
  return `${text.replace(/^(?:search|domain)\b.*\n?/gm, '').replace(/[^\n]$/, '$&\n')}search .\noptions ndots:0\n`;
}
