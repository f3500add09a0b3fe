// Authorities limit failed validations, so the cluster first tries the challenge itself.
import { randomBytes } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { joinAddr } from '../../base/address.ts';
import { shortRequest } from '../../http/short-request.ts';

export interface SelfCheck {
  readonly port: number;
  readonly thumbprint: string;
  /** The addresses of the cluster's hosts, for the message. */
  readonly hosts: readonly string[];
  readonly resolve?: ((domain: string) => Promise<readonly string[]>) | undefined;
}

const mostAddresses = 16;

/** Null if the domain leads to this cluster. Some addresses may be silent: this host may lack a route to them. */
export async function whyNotOurs(domain: string, check: SelfCheck): Promise<string | null> {
  const { port, thumbprint, hosts, resolve = addressesOf } = check;
  const ours = `the hosts of this cluster are ${hosts.join(', ')}`;
  const addresses = (await resolve(domain).catch(() => [])).toSorted().slice(0, mostAddresses);
  if (addresses.length === 0) return `DNS has no address for ${domain}; ${ours}`;
  const token = randomBytes(24).toString('base64url');
  const answers = await Promise.all(
    addresses.map((address) =>
      shortRequest(`http://${joinAddr(address, port)}/.well-known/acme-challenge/${token}`, {
        headers: { host: domain },
        timeoutMs: 5_000,
      }).then(
        ({ text }) => (text === `${token}.${thumbprint}` ? 'ours' : 'foreign'),
        () => 'silent',
      ),
    ),
  );
  const foreign = addresses.filter((_, index) => answers[index] === 'foreign');
  if (foreign.length > 0) return `${domain} leads to ${foreign.join(', ')}, where another server answers; ${ours}`;
  if (answers.includes('ours')) return null;
  return `${domain} leads to ${addresses.join(', ')}, where nothing answers on port ${port}; ${ours}`;
}

async function addressesOf(domain: string): Promise<readonly string[]> {
  return [...new Set((await lookup(domain, { all: true })).map(({ address }) => address))];
}
