// Fetches the present list of Cloudflare's addresses.
import { type CloudflareList, isCloudflareList, isEdgeNetwork } from '../../../apps/setup/cloudflare.ts';
import { isObject, tryParseJson } from '../../../base/json.ts';
import { shortened } from '../../../base/shortened.ts';
import { version } from '../../../base/version.ts';
import { connectorTo, fetchFailure } from '../../../http/proxy/fetch.ts';

const timeoutMs = 15_000;

export async function fetchCloudflareList(
  now: Date,
  base = process.env.CLOUDFLARE_BASE_URL ?? 'https://api.cloudflare.com/client/v4',
): Promise<CloudflareList> {
  const url = `${base}/ips`;
  const connector = connectorTo(url);
  try {
    const headers = { 'user-agent': `stellwerk/${version}` };
    const reply = await connector.fetch({ method: 'GET', headers, body: null, signal: AbortSignal.timeout(timeoutMs) });
    if (reply.status !== 200) throw new Error(`status ${reply.status}`);
    return listIn(await reply.text(), now);
  } catch (error) {
    throw new Error(
      `the addresses of Cloudflare stay as they are: ${url}: ${fetchFailure(error as Error)}${connector.note}\nfix: try again, or run the command without --refresh-cloudflare`,
    );
  } finally {
    await connector.close();
  }
}

function listIn(text: string, now: Date): CloudflareList {
  const body = tryParseJson(text);
  const { ipv4_cidrs, ipv6_cidrs } = isObject(body) && isObject(body.result) ? body.result : {};
  const networks = [ipv4_cidrs, ipv6_cidrs].flatMap((family) => {
    if (!Array.isArray(family) || family.length === 0) throw new Error('the answer lacks the networks of IPv4 or IPv6');
    return family;
  });
  const wrong = networks.find((each) => !isEdgeNetwork(each));
  if (wrong !== undefined) throw new Error(`${shortened(JSON.stringify(wrong), 60)} cannot be a network of Cloudflare`);
  const list = { date: now.toISOString().slice(0, 10), networks: networks.toSorted() };
  if (!isCloudflareList(list)) throw new Error('the answer has too many networks');
  return list;
}
