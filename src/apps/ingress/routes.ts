import { randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import { errorText } from '../../base/error-text.ts';
import { isObject, type JsonObject } from '../../base/json.ts';
import { plainIp } from '../../cluster/wire/ips.ts';
import { failable, json, RequestFailure, type Route } from '../../http/route.ts';
import { maxFloatingAddresses } from '../../lithos/floating/api.ts';
import { mayFloat, parseVrrpProbe } from '../../lithos/floating/requests.ts';
import type { Records } from '../certificates/catalog.ts';
import { readSettings as readAcmeSettings } from '../certificates/settings.ts';
import { drillOf } from '../model/drill.ts';
import { isDomain } from '../router/names.ts';
import { whyNotFloating } from './admission.ts';
import { type DnsPlan, type IngressView, ingressPath, providerCodes, usualTtl } from './api.ts';
import type { FollowerOptions } from './dns/follower.ts';
import { changeIn, checkScope, firstChoice, mayAdd, ownedAddresses, stanceIn, staysOut } from './dns/plan.ts';
import type { OpenProvider } from './dns/provider.ts';
import { reportPath, trialPath, tryAddress, vrrpPath } from './report.ts';
import { type RouterHost, routerViews } from './routers.ts';
import { type IngressSettings, isUsed, kinds, newFloatingAddress, type Provider } from './settings.ts';
import { dnsStatusOf, probeAsker, type SurveyOptions, survey, trialOn } from './survey.ts';
import { blockedAmong } from './vrrp-paths.ts';

export interface RouteOptions extends SurveyOptions, Pick<FollowerOptions, 'stanceOf'> {
  readonly records: Records;
  readonly shared: () => IngressSettings;
  readonly routers: () => readonly RouterHost[];
  readonly domains: () => readonly string[];
  readonly publicKey: () => string | null;
  readonly open: OpenProvider;
}

/** Each name is read once a minute, and providers limit the rate of requests. */
const maxNames = 50;
const maxTtl = 86_400;
const maxGivenAddresses = 4;

export function ingressRoutes(options: RouteOptions): readonly Route[] {
  const change = (
    name: string,
    summary: string,
    act: (body: JsonObject, options: RouteOptions) => Promise<unknown>,
  ): Route => ({
    ...{ method: 'POST', path: `${ingressPath}/${name}`, access: 'admin', summary },
    handle: failable(async ({ body }) => json((await act(isObject(body) ? body : {}, options)) ?? {})),
  });
  return [
    {
      ...{ method: 'GET', path: ingressPath, access: 'read', unshared: true },
      summary: 'the routers, who has each floating address, and what DNS lists',
      handle: async ({ query }) => json(await viewOf(options, !query.has('if-used') || isUsed(options.shared()))),
    },
    change('address', '{"ip", "force"?} adds a floating address; {"ip", "remove": true} removes it', setAddress),
    change('dns', 'sets or removes a provider whose names follow the ready routers', setProvider),
    change('router', '{"host", "addresses"} sets where visitors reach a router; an empty list undoes it', setRouter),
    {
      ...{ method: 'GET', path: reportPath, access: 'cluster' },
      summary: 'the state and the addresses of this router, for other agents',
      handle: async () => json(await options.ownReport()),
    },
    {
      ...{ method: 'POST', path: trialPath, access: 'cluster' },
      summary: 'whether an address is unused in the networks of this host, for other agents',
      handle: failable(async ({ body }) => json({ trial: await tryAddress(ipOf(isObject(body) ? body.ip : null)) })),
    },
    {
      ...{ method: 'POST', path: vrrpPath, access: 'cluster' },
      summary: 'counts the VRRP packets from another router, and sends one to it, for other agents',
      handle: async ({ body }) => {
        try {
          return json(await options.ownProbe(parseVrrpProbe(body)));
        } catch (error) {
          return json({ error: errorText(error) }, 409);
        }
      },
    },
  ];
}

async function viewOf(options: RouteOptions, asksHosts: boolean): Promise<IngressView> {
  const observed = asksHosts ? await survey(options, options.routers()) : [];
  const settings = options.shared();
  return {
    routers: routerViews(observed, settings),
    addresses: settings.floating.map(({ ip }) => ip),
    providers: settings.providers.map(({ code, names, ttl }) => ({ code, names, ttl })),
    dns: settings.providers.length === 0 ? null : await dnsStatusOf(options, observed),
    domains: options.domains(),
    publicKey: options.publicKey(),
  };
}

function ipOf(value: unknown): string {
  const ip = typeof value === 'string' && isIP(value) !== 0 && !value.includes('%') ? plainIp(value) : null;
  if (ip === null)
    throw new RequestFailure(400, `${JSON.stringify(value)} is no IP address; give one without a prefix`);
  if (!mayFloat(ip)) throw new RequestFailure(400, `${ip} is reserved, so visitors cannot reach a host at it`);
  return ip;
}

function refuseDrill({ records }: RouteOptions): void {
  if (drillOf(records))
    throw new RequestFailure(409, 'this cluster is a drill, and must not take the visitors of the original');
}

async function setAddress(body: JsonObject, options: RouteOptions): Promise<undefined> {
  const ip = ipOf(body.ip);
  const key = `${kinds.floating}/${ip}`;
  const { floating } = options.shared();
  const isThere = floating.some((each) => each.ip === ip);
  if (body.remove === true) {
    if (!isThere) throw new RequestFailure(404, `${ip} is no floating address of this cluster`);
    return void (await options.records.set({ [key]: null }));
  }
  if (isThere) return;
  if (floating.length >= maxFloatingAddresses)
    throw new RequestFailure(409, `a cluster can have ${maxFloatingAddresses} floating addresses`);
  refuseDrill(options);
  const hosts = options.routers();
  const trials = Promise.all(hosts.map((host) => trialOn(options, host, ip)));
  const paths = blockedAmong(probeAsker(options), hosts);
  const [observed, results, blocked] = await Promise.all([survey(options, hosts), trials, paths]);
  const routers = routerViews(observed, options.shared()).map((each, at) => ({ ...each, trial: results[at] ?? null }));
  const reason = whyNotFloating(ip, routers, body.force === true, blocked);
  if (reason !== null) throw new RequestFailure(409, reason);
  await options.records.set({ [key]: newFloatingAddress(ip, options.shared().floating, randomBytes(6)) });
}

async function setProvider(body: JsonObject, options: RouteOptions): Promise<DnsPlan> {
  const code = providerCodes.find((each) => each === body.code);
  if (code === undefined) throw new RequestFailure(400, `code: expected one of ${providerCodes.join(', ')}`);
  const { providers, owned, ofSites } = options.shared();
  const [key, before] = [`${kinds.provider}/${code}`, providers.find((each) => each.code === code)];
  const others = providers.filter((each) => each !== before);
  if (body.remove === true) {
    if (before === undefined) throw new RequestFailure(404, `${code} is not configured`);
    if (readAcmeSettings(options.records).providers.some((each) => each.code === code && each.fromIngress))
      throw new RequestFailure(
        409,
        `certificates need these credentials. First give them their own, or run: stellwerk acme dns ${code} --remove`,
      );
    // By the time of the next provider, these addresses may belong to somebody else.
    const keys = [
      ...[...owned.keys()].map((ip) => `${kinds.owned}/${ip}`),
      ...[...ofSites.keys()].map((ip) => `${kinds.ofSite}/${ip}`),
    ];
    const released = others.length > 0 ? [] : keys.map((each) => [each, null]);
    await options.records.set({ [key]: null, ...Object.fromEntries(released) });
    return { changes: [], dropped: before.names };
  }
  const provider: Provider = { code, names: namesOf(body, others), ttl: ttlOf(body), sealed: String(body.sealed) };
  refuseDrill(options);
  const changes = await planOf(provider, options, body.plan !== true);
  if (body.plan !== true) await options.records.set({ [key]: { ...provider } });
  return { changes, dropped: before?.names.filter((name) => !provider.names.includes(name)) ?? [] };
}

function namesOf({ names }: JsonObject, others: readonly Provider[]): readonly string[] {
  if (!Array.isArray(names) || names.length === 0 || names.length > maxNames)
    throw new RequestFailure(400, `names: expected 1 to ${maxNames} names; a wildcard covers many`);
  for (const name of names) {
    if (typeof name !== 'string' || !isDomain(name) || !/\.[a-z][^.]*$/.test(name))
      throw new RequestFailure(400, `${JSON.stringify(name)} is no name such as shop.example.com or *.example.com`);
    const other = others.find((each) => each.names.includes(name))?.code;
    if (other !== undefined)
      throw new RequestFailure(409, `${name} belongs to ${other}; first run: stellwerk ingress dns ${other} --remove`);
  }
  return [...new Set(names as readonly string[])];
}

function ttlOf({ ttl = usualTtl }: JsonObject): number {
  if (typeof ttl === 'number' && Number.isInteger(ttl) && ttl >= 2 && ttl <= maxTtl) return ttl;
  throw new RequestFailure(400, 'ttl: expected whole seconds, from 2 s to a day');
}

/** Wrong credentials must not wait for the loss of a host to show. So this reads each name, and can write a record as it is. */
async function planOf(provider: Provider, options: RouteOptions, triesWriting: boolean): Promise<DnsPlan['changes']> {
  const routers = routerViews(await survey(options, options.routers()), options.shared());
  if (routers.length === 0) throw new RequestFailure(409, 'no host has a router');
  const [choice, owned] = [firstChoice(routers), ownedAddresses(routers, options.shared().owned)];
  try {
    const zones = await options.open(provider);
    return await Promise.all(
      provider.names.map(async (name) => {
        const records = await zones.read(name);
        const stance = stanceIn(options.stanceOf?.(name) ?? 'serving', records, owned);
        if (mayAdd(stance)) checkScope(name, records, choice);
        const change = changeIn(stance, records, { choice, owned, ttl: provider.ttl });
        const own = records.filter((record) => !change.foreign.includes(record));
        if (triesWriting && own.length > 0)
          await zones.write(name, { ...change, wanted: own, added: [], retimed: own.slice(0, 1), removed: [] });
        const [added = [], wanted = [], removed = [], foreign = []] = (
          ['added', 'wanted', 'removed', 'foreign'] as const
        ).map((part) => change[part].map(({ address }) => address));
        const isServed = name.startsWith('*') || options.domains().includes(name);
        return {
          name,
          added,
          kept: wanted.filter((ip) => !added.includes(ip)),
          removed,
          foreign,
          ...(staysOut(stance, own) && { isStandby: true }),
          ...(!isServed && added.length > 0 && foreign.length > 0 && { isUnserved: true }),
        };
      }),
    );
  } catch (error) {
    throw new RequestFailure(400, `nothing was changed: ${errorText(error)}`);
  }
}

async function setRouter({ host, addresses }: JsonObject, options: RouteOptions): Promise<undefined> {
  const routers = options.routers();
  const id = routers.find(({ hostname }) => hostname === host)?.id;
  if (id === undefined)
    throw new RequestFailure(
      404,
      `no router is called ${host}; there are ${routers.map(({ hostname }) => hostname).join(', ') || 'none'}`,
    );
  if (!Array.isArray(addresses) || addresses.length > maxGivenAddresses)
    throw new RequestFailure(400, `addresses: expected up to ${maxGivenAddresses} IP addresses`);
  const ips = [...new Set(addresses.map(ipOf))];
  const { floating, given } = options.shared();
  for (const ip of ips) {
    if (floating.some((each) => each.ip === ip)) throw new RequestFailure(409, `${ip} is a floating address`);
    const other = routers.find((each) => each.id !== id && (each.address === ip || given.get(each.id)?.includes(ip)));
    if (other !== undefined) throw new RequestFailure(409, `${ip} is an address of ${other.hostname}`);
  }
  await options.records.set({ [`${kinds.given}/${id}`]: ips.length === 0 ? null : ips });
}
