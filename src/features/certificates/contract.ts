import * as v from 'valibot';
import type { CertificateView } from '../../apps/model/api.ts';
import { isDomain, isPublicName } from '../../apps/model/domain-names.ts';
import { splitAddr } from '../../base/address.ts';
import { text } from '../../base/schema.ts';
import { typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import type { AcmeView, RenewAnswer } from './acme-api.ts';

const maxNames = 100;
const longestPropagationMs = 3_600_000;

const domain = v.pipe(
  v.string(),
  v.toLowerCase(),
  v.check(isDomain, 'expected a name such as shop.example.com or *.example.com'),
);
const pem = v.pipe(v.string('expected a text in PEM format'), v.description('In PEM format'));

const code = text(/^[a-z][a-z\d-]{0,39}$/, 'a provider, such as rfc2136');

function listOf(isValid: (text: string) => boolean, example: string): v.GenericSchema<string[]> {
  const message = `expected up to ${maxNames} values such as ${example}`;
  return v.pipe(
    v.array(v.pipe(v.string(message), v.check(isValid, message)), message),
    v.maxLength(maxNames, message),
    v.transform((list) => [...new Set(list)]),
  );
}

export const certificatesContract = {
  'GET /v1/certificates': {
    access: 'read',
    shows: {},
    summary: 'The certificates of apps, and why one is missing',
    answer: typed<readonly CertificateView[]>(),
  },
  'POST /v1/certificates': {
    access: 'admin',
    summary: 'Adds or removes a certificate of your own',
    body: v.variant('remove', [
      v.object({ remove: v.optional(v.literal(false)), domain, certificate: pem, key: pem }),
      v.object({ remove: v.literal(true), domain }),
    ]),
    answer: typed<CertificateView | { readonly removed: string }>(),
  },
  'GET /v1/acme': {
    access: 'read',
    shows: {},
    summary: 'The authority, the DNS providers and the state of each order',
    answer: typed<AcmeView>(),
  },
  'POST /v1/acme/renew': {
    access: 'admin',
    summary: 'Orders a new certificate for a domain now',
    body: v.object({ domain: v.pipe(v.string(), v.toLowerCase()) }),
    answer: typed<RenewAnswer>(),
  },
  'POST /v1/acme/dns': {
    access: 'admin',
    summary: 'Sets or removes a DNS provider for challenges',
    body: v.variant('remove', [
      v.object({
        remove: v.optional(v.literal(false)),
        code: v.pipe(
          code,
          v.notValues(['exec', 'manual'], ({ input }) => `${input} is not allowed: it needs a program or a person`),
        ),
        names: v.optional(listOf(isPublicName, '*.example.com')),
        zones: v.optional(
          listOf((zone) => isDomain(`a.${zone}`), 'example.com'),
          [],
        ),
        resolvers: v.optional(
          listOf((addr) => splitAddr(addr) !== null, '192.0.2.53:53'),
          [],
        ),
        propagationMs: v.nullish(
          v.pipe(v.number(), v.minValue(0), v.maxValue(longestPropagationMs, 'expected at most an hour')),
          null,
        ),
        sealed: v.optional(v.string(), ''),
        fromIngress: v.optional(
          v.pipe(
            v.boolean(),
            v.description('Takes the credentials, and by default the names, of POST /v1/ingress/dns'),
          ),
          false,
        ),
        lego: v.optional(v.pipe(v.boolean(), v.description('Uses lego even for a built-in provider')), false),
      }),
      v.object({ remove: v.literal(true), code }),
    ]),
    answer: typed<AcmeView>(),
  },
  'POST /v1/acme/binding': {
    access: 'admin',
    summary: 'Sets or removes the external account binding',
    body: v.variant('remove', [
      v.object({
        remove: v.optional(v.literal(false)),
        keyId: text(/^[!-~]{1,256}$/, 'up to 256 printable characters'),
        sealed: v.string(),
      }),
      v.object({ remove: v.literal(true) }),
    ]),
    answer: typed<AcmeView>(),
  },
  'GET /v1/peer/certificates/:digest': {
    access: 'cluster',
    summary: 'A certificate with its key',
    answer: v.object({ pem: v.string() }),
  },
  'POST /v1/peer/certificates': {
    access: 'cluster',
    summary: 'Fetches a new certificate from the agent that announces it',
    body: v.object({ digest: v.string(), from: v.string() }),
    answer: v.object({ stored: v.boolean() }),
  },
} as const satisfies Contract;

type Own = typeof certificatesContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
