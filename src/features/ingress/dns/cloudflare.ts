// Version 4 of Cloudflare's API. The variables are those of lego, so one file serves `acme dns` too.

import * as v from 'valibot';
import { errorText } from '../../../base/error-text.ts';
import { tryParseJson } from '../../../base/json.ts';
import { type Frozen, type Parsed, parse, type Schema, tryParse } from '../../../base/schema.ts';
import { version } from '../../../base/version.ts';
import { plainIp } from '../../../cluster/wire/ips.ts';
import { connectorTo, fetchFailure } from '../../../http/proxy/fetch.ts';
import { usualTtl } from '../api.ts';
import type { Variables } from './credentials.ts';
import type { DnsRecord } from './plan.ts';
import { aliasError, possibleZones, recordType, requestMs, required, type Texts, type Zones } from './provider.ts';

const envelope = v.object({
  result: v.optional(v.unknown()),
  errors: v.fallback(v.array(v.object({ message: v.string(), code: v.number() })), []),
});
const zoneList = v.array(v.object({ id: v.string() }));
const listedRecord = v.object({
  id: v.string(),
  type: v.string(),
  name: v.string(),
  /** Other types than ours may have `data` instead. */
  content: v.nullish(v.string(), ''),
  ttl: v.number(),
  proxied: v.nullish(v.boolean()),
});
type Listed = Parsed<typeof listedRecord>;

/** The TTL 1 means "automatic", which is this for a record that is not proxied. */
const automaticTtl = 300;
const pageSize = 1000;

export function cloudflareZones(variables: Variables): Zones & Texts {
  const token = variables.CLOUDFLARE_DNS_API_TOKEN || required(variables, 'CF_DNS_API_TOKEN');
  const zoneToken = variables.CLOUDFLARE_ZONE_API_TOKEN || variables.CF_ZONE_API_TOKEN || token;
  const base = variables.CLOUDFLARE_BASE_URL ?? 'https://api.cloudflare.com/client/v4';
  const zones = new Map<string, string>();

  async function call(method: string, path: string, body?: object, bearer = token): Promise<unknown> {
    const connector = connectorTo(`${base}${path}`);
    const headers = {
      authorization: `Bearer ${bearer}`,
      'content-type': 'application/json',
      'user-agent': `stellwerk/${version}`,
    };
    try {
      const signal = AbortSignal.timeout(requestMs);
      const reply = await connector.fetch({ method, headers, body: JSON.stringify(body) ?? null, signal });
      return resultOf(reply.status, await reply.text());
    } catch (error) {
      const isLate = (error as Error).name === 'TimeoutError';
      throw new Error(
        `Cloudflare: ${isLate ? `no answer within ${requestMs / 1000} s` : fetchFailure(error as Error)}${connector.note}`,
      );
    } finally {
      await connector.close();
    }
  }

  async function recordsPath(name: string): Promise<string> {
    for (const zone of zones.has(name) ? [] : possibleZones(name).slice(0, -1)) {
      const [found] = understood(zoneList, await call('GET', `/zones?name=${zone}`, undefined, zoneToken));
      if (found === undefined) continue;
      zones.set(name, found.id);
      break;
    }
    if (!zones.has(name))
      throw new Error(`Cloudflare shows this token no zone for ${name}. It needs Zone:Read and DNS:Edit for that zone`);
    return `/zones/${zones.get(name)}/dns_records`;
  }

  async function list(name: string): Promise<readonly Listed[]> {
    const query = new URLSearchParams({ 'name.exact': name, per_page: `${pageSize}` });
    const answer = await call('GET', `${await recordsPath(name)}?${query}`).catch((error: Error) => {
      // A zone that was created again has another id.
      zones.delete(name);
      throw error;
    });
    return understood(v.array(listedRecord), answer).filter((each) => each.name.toLowerCase() === name);
  }

  async function textsWith(name: string, value: string): Promise<readonly Listed[]> {
    return (await list(name)).filter(({ type, content }) => type === 'TXT' && content.replaceAll('"', '') === value);
  }

  return {
    async addText(name, value) {
      // Cloudflare refuses a record that it has.
      if ((await textsWith(name, value)).length > 0) return;
      await call('POST', await recordsPath(name), { name, type: 'TXT', content: `"${value}"`, ttl: usualTtl });
    },
    async removeText(name, value) {
      for (const { id } of await textsWith(name, value)) await call('DELETE', `${await recordsPath(name)}/${id}`);
    },
    async read(name) {
      const listed = await list(name);
      if (listed.some(({ type }) => type === 'CNAME')) throw aliasError(name);
      return listed.filter(({ type }) => type === 'A' || type === 'AAAA').map(recordOf);
    },
    async write(name, { added, retimed, removed }) {
      const path = await recordsPath(name);
      const fieldsOf = ({ address, ttl }: DnsRecord): object => ({
        name,
        type: recordType(address),
        content: address,
        ttl: ttl ?? 1,
      });
      for (const record of added) await call('POST', path, { ...fieldsOf(record), proxied: record.ttl === null });
      for (const { id } of removed) await call('DELETE', `${path}/${id}`);
      for (const record of retimed) await call('PATCH', `${path}/${record.id}`, fieldsOf(record));
    },
  };
}

function recordOf({ id, content, ttl, proxied }: Listed): DnsRecord {
  return { id, address: plainIp(content), ttl: proxied ? null : ttl === 1 ? automaticTtl : ttl };
}

function resultOf(status: number, text: string): unknown {
  const { result, errors = [] } = tryParse(envelope, tryParseJson(text)) ?? {};
  if (status < 300 && result !== undefined && result !== null) return result;
  throw new Error([`status ${status}`, ...errors.map(({ message, code }) => `${message} (${code})`)].join(': '));
}

function understood<T>(schema: Schema<T>, result: unknown): Frozen<T> {
  try {
    return parse(schema, result);
  } catch (error) {
    throw new Error(`Cloudflare: the answer is invalid: ${errorText(error)}`);
  }
}
