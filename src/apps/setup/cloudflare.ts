// The addresses from which Cloudflare's proxy connects.
import { isIP } from 'node:net';
import * as v from 'valibot';
import { type Parsed, text } from '../../base/schema.ts';
import { scopeOf } from '../model/address-scope.ts';

/** The word for the list in `--trusted-proxy`. */
export const cloudflare = 'cloudflare';

/** Cloudflare publishes it at https://www.cloudflare.com/ips/. */
export const shippedList: CloudflareList = {
  date: '2026-11-21',
  networks: [
    ...['103.21.244.0/22', '103.22.200.0/22', '103.31.4.0/22', '104.16.0.0/13', '104.24.0.0/14'],
    ...['108.162.192.0/18', '131.0.72.0/22', '141.101.64.0/18', '162.158.0.0/15', '172.64.0.0/13'],
    ...['173.245.48.0/20', '188.114.96.0/20', '190.93.240.0/20', '197.234.240.0/22', '198.41.128.0/17'],
    ...['2400:cb00::/32', '2405:8100::/32', '2405:b500::/32', '2606:4700::/32', '2803:f800::/32'],
    ...['2a06:98c0::/29', '2c0f:f248::/32'],
  ],
};

const maxNetworks = 200;

/** A wrong list must not make the router trust a private network, or much of the internet. */
export function isEdgeNetwork(value: unknown): value is string {
  const [, ip = '', bits] = (typeof value === 'string' && /^([\da-f.:]+)\/([1-9]\d*)$/i.exec(value)) || [];
  const [shortest, longest] = isIP(ip) === 4 ? [10, 32] : [24, 128];
  return isIP(ip) !== 0 && scopeOf(ip) === 'public' && Number(bits) >= shortest && Number(bits) <= longest;
}

export const cloudflareList = v.object({
  /** The day on which it was current. */
  date: text(/^\d{4}-\d\d-\d\d$/, 'a day as YYYY-MM-DD'),
  networks: v.pipe(
    v.array(v.custom<string>(isEdgeNetwork, 'expected a public network')),
    v.minLength(1),
    v.maxLength(maxNetworks),
  ),
});

export type CloudflareList = Parsed<typeof cloudflareList>;

export function isCloudflareList(value: unknown): value is CloudflareList {
  return v.is(cloudflareList, value);
}

/** An upgrade may bring a newer list than the last refresh. */
export function newestList(refreshed: CloudflareList | undefined): CloudflareList {
  return refreshed !== undefined && refreshed.date >= shippedList.date ? refreshed : shippedList;
}

/** The values of `--trusted-proxy` as addresses and networks. */
export function trustedNetworks(proxies: readonly string[], refreshed: CloudflareList | undefined): readonly string[] {
  return [...new Set(proxies.flatMap((each) => (each === cloudflare ? newestList(refreshed).networks : each)))];
}
