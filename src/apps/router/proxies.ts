// What the template needs to find the client in X-Forwarded-For.
import { createHash } from 'node:crypto';
import { isIPv4 } from 'node:net';
import type { JsonObject } from '../../base/json.ts';
import { scopeOf } from '../model/address-scope.ts';

/** The number of addresses that the router reads, from the end of the header. The last one read counts as the client. */
const maxHops = 5;
/** Cloudflare reports this client for the Workers of all its customers, who choose the rest of the header. */
const cloudflareWorkers = '2a06:98c0:3600::103';

/** A private network often has visitors beside its load balancer. If they were skipped, they could name any client. */
function hasOnlyProxies(network: string): boolean {
  const [ip = '', bits] = network.split('/');
  const isSingle = bits === undefined || Number(bits) === (isIPv4(ip) ? 32 : 128);
  return isSingle || (scopeOf(ip) === 'public' && Number(bits) >= 8);
}

export function proxyVariables(trusted: readonly string[]): JsonObject {
  return {
    hops: Array.from({ length: maxHops }, (_, skipped) => ({
      number: skipped + 1,
      skipped,
      next: skipped + 1 < maxHops ? skipped + 2 : null,
    })),
    networks: trusted.filter(hasOnlyProxies),
    clients: [cloudflareWorkers],
  };
}

export const noProxies = 'none';
const maxNamed = 3;

/** Short enough for the schedule, and equal only for equal lists. */
export function proxiesText(trusted: readonly string[]): string {
  const all = [...new Set(trusted)].sort();
  if (all.length <= maxNamed) return all.join(', ') || noProxies;
  return `${all.length} networks with the hash ${createHash('sha256').update(all.join()).digest('hex').slice(0, 8)}`;
}
