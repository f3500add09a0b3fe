// What a new host and a member tell each other. exchange.ts protects these messages.
import { isIP } from 'node:net';
import * as v from 'valibot';
import { choicesIn } from '../../apps/setup/choices.ts';
import { anyObject, text } from '../../base/schema.ts';

const point = text(/^[0-9a-f]{64}$/);

export const joinRequestSchema = v.message(
  v.object({
    version: v.literal(1),
    /** Name of the invitation. */
    invitation: v.string(),
    hostname: text(/^[\w.-]{1,255}$/),
    machineId: text(/^[0-9a-f]{32}$/),
    /** Milliseconds since the epoch on the clock of the new host. */
    date: v.number(),
    /** Public key for X25519. */
    point,
    /** HMAC of the other values, in hex. */
    mac: v.string(),
  }),
  'invalid join request; do both hosts have the same version?',
);

export const joinAnswerSchema = v.object({
  point,
  /** Nonce, ciphertext and tag of the welcome, in base64. */
  sealed: v.string(),
});

const texts = v.array(v.string());

export const welcomeSchema = v.object({
  /** In hex; the first one signs. */
  keys: v.pipe(texts, v.nonEmpty()),
  /** Options of the agent that must be the same on all hosts of a cluster (common-options.ts). */
  options: anyObject,
  /** "ip:port" of cluster hosts, starting with the responding host. */
  join: texts,
  /** Each "ip:port" of the responding host. */
  addresses: v.optional(texts, []),
  /** The first of these addresses belongs to a NAT. */
  isBehindNat: v.optional(v.boolean(), false),
  /** The IP address from which the request came. */
  seenAs: v.fallback(
    v.nullable(
      v.pipe(
        v.string(),
        v.check((address) => isIP(address) !== 0),
      ),
    ),
    null,
  ),
  /** Host names of the cluster, without the new one. */
  hosts: texts,
  /** The responding host does not use the included scheduler, so the new one needs a copy of its files. */
  ownScheduler: v.optional(v.boolean(), false),
  /** The responding host runs apps, and their connections to other hosts are not encrypted. */
  lacksTunnel: v.exactOptional(v.boolean()),
  /** Null: the responding host is not set up for apps. */
  apps: v.nullish(
    v.object({
      /** Those that the agent can read. */
      keys: v.object({ secrets: v.exactOptional(v.string()), deploy: v.exactOptional(v.string()) }),
      choices: v.pipe(v.unknown(), v.transform(choicesIn)),
    }),
    null,
  ),
});
