import { isIP } from 'node:net';
import * as v from 'valibot';
import { isPublicName } from '../../apps/model/domain-names.ts';
import { plainIp } from '../../cluster/wire/ips.ts';
import { flag, typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import { mayFloat, vrrpCount, vrrpProbe } from '../../lithos/floating/messages.ts';
import { type DnsPlan, type IngressView, providerCodes, usualTtl } from './api.ts';
import { routerReportSchema, trialSchema } from './messages.ts';

/** Each name is read once a minute, and providers limit the rate of requests. */
const maxNames = 50;
const maxTtl = 86_400;
const maxGivenAddresses = 4;

const ip = v.pipe(
  v.string(),
  v.check(
    (given) => isIP(given) !== 0 && !given.includes('%'),
    ({ received }) => `${received} is no IP address; give one without a prefix`,
  ),
  v.transform(plainIp),
  v.check(mayFloat, ({ input }) => `${input} is reserved, so visitors cannot reach a host at it`),
);

const code = v.picklist(providerCodes);
const namesText = `expected 1 to ${maxNames} names; a wildcard covers many`;
const names = v.pipe(
  v.array(
    v.pipe(
      v.string(),
      v.check(isPublicName, ({ received }) => `${received} is no name such as shop.example.com or *.example.com`),
    ),
    namesText,
  ),
  v.minLength(1, namesText),
  v.maxLength(maxNames, namesText),
);
const ttlText = 'expected whole seconds, from 2 s to a day';
const ttl = v.pipe(v.number(ttlText), v.integer(ttlText), v.minValue(2, ttlText), v.maxValue(maxTtl, ttlText));
const choice = v.optional(v.boolean(), false);

export const ingressContract = {
  'GET /v1/ingress': {
    access: 'read',
    shows: {},
    unshared: true,
    summary: 'The routers, who has each floating address, and what DNS lists',
    query: { 'if-used': flag },
    answer: typed<IngressView>(),
  },
  'POST /v1/ingress/address': {
    access: 'admin',
    summary: 'Adds or removes a floating address',
    body: v.object({ ip, force: choice, remove: choice }),
    answer: v.object({}),
  },
  'POST /v1/ingress/dns': {
    access: 'admin',
    summary: 'Sets or removes a provider whose names follow the ready routers',
    body: v.variant('remove', [
      v.object({
        remove: v.optional(v.literal(false)),
        code,
        names,
        ttl: v.optional(ttl, usualTtl),
        sealed: v.string(),
        plan: v.optional(v.pipe(v.boolean(), v.description('Only shows what would change')), false),
      }),
      v.object({ remove: v.literal(true), code }),
    ]),
    answer: typed<DnsPlan>(),
  },
  'POST /v1/ingress/router': {
    access: 'admin',
    summary: 'Sets where visitors reach a router, or undoes that with an empty list',
    body: v.object({
      host: v.string(),
      addresses: v.pipe(
        v.array(ip),
        v.maxLength(maxGivenAddresses, `expected up to ${maxGivenAddresses} IP addresses`),
      ),
    }),
    answer: v.object({}),
  },
  'GET /v1/peer/ingress': {
    access: 'cluster',
    summary: 'The state and the addresses of this router',
    answer: routerReportSchema,
  },
  'POST /v1/peer/ingress-trial': {
    access: 'cluster',
    summary: 'Whether an address is unused in the networks of this host',
    body: v.object({ ip }),
    answer: v.object({ trial: trialSchema }),
  },
  'POST /v1/peer/ingress-vrrp': {
    access: 'cluster',
    summary: 'Counts the VRRP packets from another router, and sends one to it',
    body: vrrpProbe,
    answer: vrrpCount,
  },
} as const satisfies Contract;

type Own = typeof ingressContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
