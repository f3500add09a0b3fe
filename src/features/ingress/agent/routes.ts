import { randomBytes } from 'node:crypto';
import { drillOf } from '../../../apps/model/drill.ts';
import type { Records } from '../../../apps/model/records.ts';
import { errorText } from '../../../base/error-text.ts';
import { type RequestTo, route } from '../../../http/implement.ts';
import { json, problem, RequestFailure, type Route } from '../../../http/route.ts';
import { maxFloatingAddresses } from '../../../lithos/floating/api.ts';
import { whyNotFloating } from '../admission.ts';
import type { DnsPlan, IngressView } from '../api.ts';
import { ingressContract as contract } from '../contract.ts';
import type { FollowerOptions } from '../dns/follower.ts';
import { changeIn, checkScope, firstChoice, mayAdd, ownedAddresses, stanceIn, staysOut } from '../dns/plan.ts';
import type { OpenProvider } from '../dns/provider.ts';
import {
  dnsProviderRecords,
  floatingRecords,
  givenRecords,
  ownedRecords,
  type Provider,
  siteAddressRecords,
} from '../records.ts';
import { type RouterHost, routerViews } from '../routers.ts';
import { type IngressSettings, isUsed, newFloatingAddress } from '../settings.ts';
import { blockedAmong } from '../vrrp-paths.ts';
import { tryAddress } from './report.ts';
import { dnsStatusOf, probeAsker, type SurveyOptions, survey, trialOn } from './survey.ts';

export interface RouteOptions extends SurveyOptions, Pick<FollowerOptions, 'stanceOf'> {
  readonly records: Records;
  readonly shared: () => IngressSettings;
  readonly routers: () => readonly RouterHost[];
  readonly domains: () => readonly string[];
  readonly publicKey: () => string | null;
  readonly open: OpenProvider;
  /** Whether the orders of certificates use the credentials of this DNS provider. */
  readonly isUsedByCertificates: (code: string) => boolean;
}

type Body<N extends keyof typeof contract> = RequestTo<typeof contract, N>['body'];

export function ingressRoutes(options: RouteOptions): readonly Route[] {
  return [
    route(contract, 'GET /v1/ingress', async ({ query }) =>
      json(await viewOf(options, !query['if-used'] || isUsed(options.shared()))),
    ),
    route(contract, 'POST /v1/ingress/address', ({ body }) => setAddress(body, options).then(() => json({}))),
    route(contract, 'POST /v1/ingress/dns', async ({ body }) => json(await setProvider(body, options))),
    route(contract, 'POST /v1/ingress/router', ({ body }) => setRouter(body, options).then(() => json({}))),
    route(contract, 'GET /v1/peer/ingress', async () => json(await options.ownReport())),
    route(contract, 'POST /v1/peer/ingress-trial', async ({ body }) => json({ trial: await tryAddress(body.ip) })),
    route(contract, 'POST /v1/peer/ingress-vrrp', async ({ body }) => {
      try {
        return json(await options.ownProbe(body));
      } catch (error) {
        return problem(409, errorText(error));
      }
    }),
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

function refuseDrill({ records }: RouteOptions): void {
  if (drillOf(records))
    throw new RequestFailure(409, 'this cluster is a drill, and must not take the visitors of the original');
}

async function setAddress(
  { ip, force, remove }: Body<'POST /v1/ingress/address'>,
  options: RouteOptions,
): Promise<undefined> {
  const { floating } = options.shared();
  const isThere = floating.some((each) => each.ip === ip);
  if (remove) {
    if (!isThere) throw new RequestFailure(404, `${ip} is no floating address of this cluster`);
    return void (await options.records.set(floatingRecords.change(ip, null)));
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
  const reason = whyNotFloating(ip, routers, force, blocked);
  if (reason !== null) throw new RequestFailure(409, reason);
  const address = newFloatingAddress(ip, options.shared().floating, randomBytes(6));
  await options.records.set(floatingRecords.change(ip, address));
}

async function setProvider(body: Body<'POST /v1/ingress/dns'>, options: RouteOptions): Promise<DnsPlan> {
  const { code } = body;
  const { providers, owned, ofSites } = options.shared();
  const before = providers.find((each) => each.code === code);
  const others = providers.filter((each) => each !== before);
  if (body.remove === true) {
    if (before === undefined) throw new RequestFailure(404, `${code} is not configured`);
    if (options.isUsedByCertificates(code))
      throw new RequestFailure(
        409,
        `certificates need these credentials. First give them their own, or run: stellwerk acme dns ${code} --remove`,
      );
    // By the time of the next provider, these addresses may belong to somebody else.
    const keys = [...Array.from(owned.keys(), ownedRecords.key), ...Array.from(ofSites.keys(), siteAddressRecords.key)];
    const released = others.length > 0 ? [] : keys.map((each) => [each, null]);
    await options.records.set({ ...dnsProviderRecords.change(code, null), ...Object.fromEntries(released) });
    return { changes: [], dropped: before.names };
  }
  for (const name of body.names) {
    const other = others.find((each) => each.names.includes(name))?.code;
    if (other !== undefined)
      throw new RequestFailure(409, `${name} belongs to ${other}; first run: stellwerk ingress dns ${other} --remove`);
  }
  const provider: Provider = { code, names: [...new Set(body.names)], ttl: body.ttl, sealed: body.sealed };
  refuseDrill(options);
  const changes = await planOf(provider, options, !body.plan);
  if (!body.plan) await options.records.set(dnsProviderRecords.change(code, provider));
  return { changes, dropped: before?.names.filter((name) => !provider.names.includes(name)) ?? [] };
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

async function setRouter(
  { host, addresses }: Body<'POST /v1/ingress/router'>,
  options: RouteOptions,
): Promise<undefined> {
  const routers = options.routers();
  const id = routers.find(({ hostname }) => hostname === host)?.id;
  if (id === undefined)
    throw new RequestFailure(
      404,
      `no router is called ${host}; there are ${routers.map(({ hostname }) => hostname).join(', ') || 'none'}`,
    );
  const ips = [...new Set(addresses)];
  const { floating, given } = options.shared();
  for (const ip of ips) {
    if (floating.some((each) => each.ip === ip)) throw new RequestFailure(409, `${ip} is a floating address`);
    const other = routers.find((each) => each.id !== id && (each.address === ip || given.get(each.id)?.includes(ip)));
    if (other !== undefined) throw new RequestFailure(409, `${ip} is an address of ${other.hostname}`);
  }
  await options.records.set(givenRecords.change(id, ips.length === 0 ? null : ips));
}
