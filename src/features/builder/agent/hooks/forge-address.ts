import { lookup } from 'node:dns/promises';
import { errorText } from '../../../../base/error-text.ts';
import { parseForgeUrl } from '../../git/forge-url.ts';

/**
 * The address that the task may reach, also if it is private. The builder's filter still closes the loopback and the
 * metadata services. Null: the URL names no host.
 */
export async function forgeAddress(url: string): Promise<string | null> {
  const host = parseForgeUrl(url)?.host;
  if (host === undefined) return null;
  // A task has no IPv6.
  const { address } = await lookup(host, { family: 4 }).catch((error: unknown) => {
    throw new Error(`${host} has no IPv4 address; check the URL, and the DNS of the hosts: ${errorText(error)}`);
  });
  return address;
}
