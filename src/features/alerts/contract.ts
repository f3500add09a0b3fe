import * as v from 'valibot';
import { rebootPhases, type Silence } from '../../agent/problems/silence.ts';
import type { Untold } from '../../agent/records/contract.ts';
import { appNamePattern } from '../../apps/model/names.ts';
import { validItems } from '../../base/lenient.ts';
import { text } from '../../base/schema.ts';
import { severities } from '../../base/severity.ts';
import { alertNamePattern } from '../../cantal/alerts/config.ts';
import { parseHumanDuration } from '../../config/duration.ts';
import { typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import type { AddedReceiver, AlertsAnswer, NotifyAnswer, TestResult } from './api.ts';
import { type Links, parseBase } from './links.ts';
import { deliverySchema, peerAlertsSchema } from './messages.ts';
import { receiverNamePattern } from './model/receiver-names.ts';
import { receiverKinds } from './receivers/address.ts';

/** A silence that nobody remembers must end by itself. */
const longestSilenceDays = 30;
const longestReason = 500;

const scope = {
  kind: v.nullish(text(alertNamePattern, 'the name of a rule or a kind of problem, such as disk-full'), null),
  host: v.nullish(v.string('expected a host name'), null),
  app: v.nullish(text(appNamePattern, 'the name of an app'), null),
};

const silenceMs = v.pipe(
  v.string(),
  v.description('A duration, such as "2h"'),
  v.rawTransform<string, number>(({ dataset, addIssue, NEVER }) => {
    const duration = parseHumanDuration(dataset.value);
    if ('ms' in duration) return duration.ms;
    addIssue({ message: duration.problem });
    return NEVER;
  }),
  v.check(
    (ms) => ms >= 1_000 && ms <= longestSilenceDays * 86_400_000,
    `a silence lasts from 1 second to ${longestSilenceDays} days`,
  ),
);

const site = v.pipe(
  v.string(),
  v.transform(parseBase),
  v.check(
    (base) => base !== null,
    'expected an address without a password or a path, such as https://stellwerk.example.com',
  ),
);

export const alertsContract = {
  'GET /v1/alerts': {
    access: 'read',
    shows: { confined: 'alerts', hasValues: true },
    summary: 'The alerts and silences of the cluster, and the rules and receivers of this host',
    answer: typed<AlertsAnswer>(),
  },
  'POST /v1/silence': {
    access: 'act',
    byRole: true,
    summary: 'Suppresses the notifications about a kind, a host or an app for some time, or ends that',
    body: v.variant('undo', [
      v.object({
        undo: v.optional(v.literal(false)),
        ...scope,
        for: silenceMs,
        reason: v.optional(
          v.pipe(v.string(), v.maxLength(longestReason, `expected a text of at most ${longestReason} characters`)),
          '',
        ),
        reboot: v.optional(v.picklist(rebootPhases)),
      }),
      v.object({ undo: v.literal(true), ...scope }),
    ]),
    answer: typed<{ readonly silence: Silence | null } & Untold>(),
  },
  'GET /v1/notify': {
    access: 'read',
    shows: {},
    summary: 'The receivers of the cluster without their URLs, and the key that seals a URL',
    answer: typed<NotifyAnswer>(),
  },
  'POST /v1/notify': {
    access: 'admin',
    summary: 'Tests and stores a receiver, or removes it',
    body: v.variant('remove', [
      v.object({
        remove: v.optional(v.literal(false)),
        name: v.nullish(text(receiverNamePattern, 'at most 32 lower-case letters, digits and dashes'), null),
        kind: v.picklist(receiverKinds),
        sealed: v.string(),
        minSeverity: v.optional(v.picklist(severities), 'warning'),
        deployments: v.optional(v.boolean(), false),
        output: v.optional(v.boolean(), true),
        test: v.optional(v.boolean(), true),
      }),
      v.object({ remove: v.literal(true), name: v.string() }),
    ]),
    answer: typed<(AddedReceiver | { readonly name: string }) & Untold>(),
  },
  'POST /v1/notify/test': {
    access: 'admin',
    summary: 'Sends a test message to one receiver or to all',
    body: v.object({ name: v.nullish(v.string(), null) }),
    answer: typed<{ readonly results: readonly TestResult[] }>(),
  },
  'POST /v1/notify/link': {
    access: 'admin',
    summary: 'Sets the address of the web UI in notifications, or removes it with null',
    body: v.object({ url: v.nullable(site) }),
    answer: typed<{ readonly link: Links } & Untold>(),
  },
  'GET /v1/peer/alerts': {
    access: 'cluster',
    summary: 'The alerts of this host, and what receivers know',
    answer: peerAlertsSchema,
  },
  'POST /v1/peer/alerts': {
    access: 'cluster',
    summary: 'Takes the notifications that another agent has delivered',
    body: v.object({ deliveries: validItems(deliverySchema) }),
    answer: v.object({}),
  },
} as const satisfies Contract;

type Own = typeof alertsContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
