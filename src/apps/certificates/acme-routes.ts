import { randomUUID } from 'node:crypto';
import { splitAddr } from '../../base/address.ts';
import { redactCredentials } from '../../base/credentials.ts';
import { isObject, type JsonObject } from '../../base/json.ts';
import { utcText } from '../../base/time-text.ts';
import { failable, json, RequestFailure, type Route } from '../../http/route.ts';
import { isDomain } from '../router/names.ts';
import { type AcmeView, acmePath, type OrderView, type RenewAnswer } from './acme-api.ts';
import type { Records } from './catalog.ts';
import type { Choice } from './decide.ts';
import type { OrdererOptions } from './orderer.ts';
import { heldUntil, type Load, loadOf } from './pace.ts';
import {
  bindingKey,
  ingressProvider,
  openRequest,
  type Provider,
  providerKey,
  providerOf,
  requestKey,
  settingsStamp,
} from './settings.ts';

interface RouteOptions
  extends Pick<
    OrdererOptions,
    'settings' | 'entries' | 'shared' | 'choices' | 'account' | 'secretsKeyFile' | 'nowMs' | 'peers'
  > {
  readonly records: Records;
  /** Why no order for this domain can begin. */
  readonly whyNotOrdered: (domain: string) => string | null;
}

const maxNames = 100;
const longestPropagationMs = 3_600_000;

export function acmeRoutes(options: RouteOptions): readonly Route[] {
  const change = (
    name: string,
    summary: string,
    act: (body: JsonObject, options: RouteOptions) => Promise<unknown>,
  ): Route => ({
    ...{ method: 'POST', path: `${acmePath}/${name}`, access: 'admin', summary },
    handle: failable(async ({ body }) => json((await act(isObject(body) ? body : {}, options)) ?? viewOf(options))),
  });
  return [
    {
      method: 'GET',
      path: acmePath,
      access: 'read',
      summary: 'the authority, the DNS providers and the state of each order',
      handle: () => json(viewOf(options)),
    },
    change('renew', 'orders a new certificate for a domain now', renew),
    change('dns', 'sets or removes a DNS provider', setProvider),
    change('binding', 'sets or removes the external account binding', setBinding),
  ];
}

function viewOf(options: RouteOptions): AcmeView {
  const host = options.settings();
  const { binding, providers } = options.shared();
  const load = currentLoad(options);
  const ordered = options.choices().filter(({ source, wildcard }) => source === 'acme' && wildcard === undefined);
  return {
    authority: host?.acme?.url ?? null,
    publicKey: host?.secrets_key ?? null,
    binding: binding && { authority: binding.authority, keyId: binding.keyId },
    providers: providers.map(({ sealed: _sealed, ...rest }) => rest),
    certificates: ordered.map((choice) => orderView(choice, load, options)),
  };
}

function currentLoad({ entries, settings, nowMs }: RouteOptions): Load {
  return loadOf(entries().values(), settings()?.acme?.url ?? '', nowMs());
}

function orderView({ domain, entry = { domain } }: Choice, load: Load, options: RouteOptions): OrderView {
  const [settings, nowMs] = [options.shared(), options.nowMs()];
  const { issued, failure, order } = entry;
  const obstacle = options.whyNotOrdered(domain);
  const isRequested = openRequest(entry, settings, nowMs) !== null;
  const hasFailed = failure?.settings === settingsStamp(domain, load.authority, settings);
  const isWanted = failure === undefined ? issued === undefined || order !== undefined : !hasFailed;
  const held = heldUntil(entry, load, isRequested);
  return {
    domain,
    provider: providerOf(domain, settings.providers)?.code ?? null,
    notAfter: issued?.notAfter ?? null,
    renewAt: entry.renewal?.at ?? null,
    isOrdering: obstacle === null && (isRequested || isWanted),
    heldUntil: held > nowMs ? held : null,
    answered: entry.answered ?? null,
    problem: obstacle ?? failure?.text ?? null,
  };
}

async function renew(body: JsonObject, options: RouteOptions): Promise<RenewAnswer> {
  const [settings, nowMs] = [options.shared(), options.nowMs()];
  const asked = String(body.domain).toLowerCase();
  const choice = options.choices().find(({ domain }) => domain === asked);
  if (choice === undefined) throw new RequestFailure(404, `no app has the domain ${asked} with tls: auto`);
  if (choice.source === 'own')
    throw new RequestFailure(
      409,
      `${asked} uses a certificate of your own: stellwerk certificates add ${asked} CERT KEY`,
    );
  const domain = choice.wildcard ?? asked;
  const obstacle = options.whyNotOrdered(domain);
  if (obstacle !== null) throw new RequestFailure(409, `${domain} cannot be ordered: ${obstacle}`);
  const entry = options.entries().get(domain) ?? { domain };
  const open = openRequest(entry, settings, nowMs);
  if (open !== null) return { domain, request: open.id };
  const until = heldUntil(entry, currentLoad(options), true);
  if (until > nowMs) {
    const last = entry.failure === undefined ? '' : `; ${entry.failure.text}`;
    throw new RequestFailure(409, `the authority allows no order before ${utcText(until)}${last}`);
  }
  const id = randomUUID();
  await options.records.set({ [requestKey(domain, settings, Math.random())]: { domain, id, at: nowMs } });
  return { domain, request: id };
}

async function setProvider(body: JsonObject, options: RouteOptions): Promise<undefined> {
  const { records, shared } = options;
  const { code, propagationMs = null, sealed, fromIngress } = body;
  if (typeof code !== 'string' || !/^[a-z][a-z\d-]{0,39}$/.test(code))
    throw new RequestFailure(400, 'code: expected a provider, such as rfc2136');
  const others = shared().providers.filter((each) => each.code !== code);
  if (body.remove === true) {
    if (others.length === shared().providers.length) throw new RequestFailure(404, `${code} is not configured`);
    return void (await records.set({ [providerKey(code)]: null }));
  }
  if (['exec', 'manual'].includes(code))
    throw new RequestFailure(400, `${code} is not allowed: it needs a program or a person`);
  const lender = fromIngress === true ? ingressProvider(records, code) : undefined;
  if (lender === null)
    throw new RequestFailure(409, `"stellwerk ingress dns" has no provider ${code}; give --credentials instead`);
  const isName = (text: string): boolean => isDomain(text) && /\.[a-z][^.]*$/.test(text);
  const provider: Provider = {
    code,
    names: listOf({ names: lender?.names ?? [], ...body }, 'names', isName, 'such as *.example.com'),
    zones: listOf(body, 'zones', (text) => isDomain(`a.${text}`), 'such as example.com'),
    resolvers: listOf(body, 'resolvers', (text) => splitAddr(text) !== null, 'such as 192.0.2.53:53'),
    propagationMs: propagationMs === null ? null : Number(propagationMs),
    sealed: String(sealed),
  };
  if (!(Number(propagationMs) >= 0 && Number(propagationMs) <= longestPropagationMs))
    throw new RequestFailure(400, 'propagationMs: expected at most an hour');
  if (provider.names.length + provider.zones.length === 0) throw new RequestFailure(400, 'expected names or zones');
  for (const other of others) {
    const [taken] = (['names', 'zones'] as const).flatMap((key) =>
      provider[key].filter((one) => other[key].includes(one)),
    );
    if (taken !== undefined)
      throw new RequestFailure(
        409,
        `${taken} belongs to ${other.code}; first run: stellwerk acme dns ${other.code} --remove`,
      );
  }
  const isBuiltIn = lender !== undefined || ((await checkCredentials(provider, options)) && body.lego !== true);
  const { sealed: _, ...unsealed } = provider;
  const stored = lender ? { ...unsealed, fromIngress: true } : provider;
  await records.set({ [providerKey(code)]: { ...stored, ...(isBuiltIn && { isBuiltIn }) } });
}

/** Returns whether the agent can use them without lego. */
async function checkCredentials({ code, sealed }: Provider, { secretsKeyFile }: RouteOptions): Promise<boolean> {
  const { checkedVariables, suitsBuiltIn } = await import('./credentials.ts');
  const { openCredentials } = await import('../model/credentials.ts');
  try {
    const text = openCredentials('acme', sealed, secretsKeyFile);
    return suitsBuiltIn(code, code === 'hook' && text === '{}' ? {} : checkedVariables(text));
  } catch (error) {
    throw new RequestFailure(400, (error as Error).message);
  }
}

function listOf(body: JsonObject, key: string, isValid: (text: string) => boolean, example: string): readonly string[] {
  const { [key]: list = [] } = body;
  if (Array.isArray(list) && list.length <= maxNames && list.every((each) => typeof each === 'string' && isValid(each)))
    return [...new Set(list as readonly string[])];
  throw new RequestFailure(400, `${key}: expected up to ${maxNames} values ${example}`);
}

/** Creates the account at once, so that a wrong key is never stored. */
async function setBinding({ keyId, sealed, remove }: JsonObject, options: RouteOptions): Promise<undefined> {
  if (remove === true) return void (await options.records.set({ [bindingKey]: null }));
  if (typeof keyId !== 'string' || !/^[!-~]{1,256}$/.test(keyId) || typeof sealed !== 'string')
    throw new RequestFailure(400, 'expected {keyId, sealed}, or {remove: true}');
  const { url, roots } = options.settings()?.acme ?? {};
  const account = options.account();
  if (url === undefined || account === null)
    throw new RequestFailure(409, 'this host has no certificate authority (stellwerk setup --acme URL HOST…)');
  const binding = { authority: url, keyId, sealed };
  const { connectTo } = await import('./order.ts');
  await connectTo({ ...options, url, rootsFile: roots, account, mayContinue: () => true }, { binding }).catch(
    (error: Error) => {
      throw new RequestFailure(
        400,
        `nothing was changed, because no account was created: ${redactCredentials(error.message)}`,
      );
    },
  );
  await options.records.set({ [bindingKey]: binding });
}
