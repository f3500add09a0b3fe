// The shared records of certificates. Files with keys are named only by their digests, and credentials are sealed.
import * as v from 'valibot';
import type { Parsed } from '../../base/schema.ts';
import { recordKind, sealedMaxBytes } from '../../formats/record-kind.ts';

const texts = v.array(v.string());
const optionalText = v.exactOptional(v.string());
const optionalTime = v.exactOptional(v.number());

const issued = v.object({ digest: v.string(), notBefore: v.number(), notAfter: v.number() });

/** The authority's window, the time that was drawn from it, and when to ask again. */
const renewal = v.object({
  start: optionalTime,
  end: optionalTime,
  at: optionalTime,
  earliest: optionalTime,
  checkAt: v.number(),
});

/** Any leader can continue it. */
const order = v.object({
  url: v.string(),
  /** The digest of its key. */
  key: v.string(),
  since: optionalTime,
  /** The authority wants no poll before this time. */
  resumeAt: optionalTime,
  /** The self-check has not succeeded. */
  isUnconfirmed: v.exactOptional(v.boolean()),
});

const failure = v.object({
  /** Of the last order and of the self-check. */
  text: v.string(),
  count: v.number(),
  retryAt: v.number(),
  /** The part of `text` about the order. */
  refusal: optionalText,
  /** When the self-checks began to fail. */
  doubtSince: optionalTime,
  /** See `settingsStamp`. */
  settings: optionalText,
});

const entry = v.object({
  domain: v.string(),
  issued: v.exactOptional(issued),
  /** A host serves this file until it has that of `issued`. */
  previous: optionalText,
  /** The wildcard whose certificate `issued` repeats. */
  via: optionalText,
  renewal: v.exactOptional(renewal),
  order: v.exactOptional(order),
  failure: v.exactOptional(failure),
  /** The latest validations since the last certificate, and how many of all began despite the self-check. */
  attempts: v.exactOptional(v.object({ at: v.array(v.number()), unconfirmed: v.number() })),
  /** From a Retry-After of this authority. */
  limit: v.exactOptional(v.object({ authority: v.string(), until: v.number(), othersUntil: v.number() })),
  /** The id of the last request that has a result. */
  answered: optionalText,
});

/** It serves exactly this domain, and only while that belongs to the app. */
const adopted = v.object({
  app: v.string(),
  domain: v.string(),
  source: v.picklist(['acme', 'own']),
  issued,
  previous: optionalText,
});

const provider = v.object({
  /** Its name in lego or in `ingress dns`. */
  code: v.string(),
  /** The certificates that the cluster keeps, also without a route. */
  names: texts,
  /** Every route at or below these domains gets a certificate. */
  zones: texts,
  /** IP:PORT. Empty: those of the leader. */
  resolvers: texts,
  /** Null: the name servers of the zone are asked until they have the record. */
  propagationMs: v.nullable(v.number()),
  /** Its variables, as JSON. */
  sealed: optionalText,
  /** The agent sets the record itself. Absent: lego does. */
  isBuiltIn: v.exactOptional(v.literal(true)),
  /** It uses the present credentials of `ingress dns`, and has no `sealed`. */
  fromIngress: v.exactOptional(v.literal(true)),
});

/** The key is sent to no other authority. */
const binding = v.object({ authority: v.string(), keyId: v.string(), sealed: v.string() });

/** An operator wants a new certificate now. The entry of the domain repeats `id` with the result. */
const request = v.object({ domain: v.string(), id: v.string(), at: v.number() });

export type Issued = Parsed<typeof issued>;
export type Renewal = Parsed<typeof renewal>;
export type Entry = Parsed<typeof entry>;
export type Adopted = Parsed<typeof adopted>;
export type StoredProvider = Parsed<typeof provider>;
export type Binding = Parsed<typeof binding>;
export type Request = Parsed<typeof request>;

/** By number. */
export const orderedRecords = recordKind('acme-certificate', entry);
/** By the hash of the domain. */
export const ownRecords = recordKind('own-certificate', entry);
/** By number. */
export const adoptedRecords = recordKind('adopted-certificate', adopted);
/** By code. */
export const providerRecords = recordKind('acme-dns', provider, sealedMaxBytes);
/** There is only one, which has the name `bindingName`. */
export const accountRecords = recordKind('acme-account', binding);
export const bindingName = 'binding';
/** By number. */
export const requestRecords = recordKind('acme-request', request);
