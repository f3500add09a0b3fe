import * as v from 'valibot';
import { whole } from '../../../base/schema.ts';
import { flag, noJson, typed } from '../../../http/declare.ts';
import type { Contract } from '../../../http/endpoint.ts';
import { type EndedView, type LinkView, linkMs, type SessionsView } from './api.ts';

/** Each person may manage the own sessions, even one who may only read. */
const own = { access: 'read', shows: { confined: 'whole' } } as const;
const name = v.pipe(v.string(), v.description('Default: the sender. Only an administrator may name another person'));
const validRule = 'a link is valid for 1 s to 24 h';

export const sessionsContract = {
  'GET /v1/sessions': {
    ...own,
    unshared: true,
    summary: 'The sessions of the sender, or for an administrator those of other people',
    query: { name: v.optional(name), all: flag },
    answer: typed<SessionsView>(),
  },
  'POST /v1/sessions/end': {
    ...own,
    summary: 'Ends one session of a person, or all sessions and login links',
    body: v.object({ name: v.nullish(name), id: v.optional(v.string()) }),
    answer: typed<EndedView>(),
  },
  'POST /v1/sessions/links': {
    ...own,
    summary: 'Creates a link that logs a browser in once',
    body: v.object({
      name: v.nullish(name),
      validMs: v.optional(
        v.pipe(whole(), v.minValue(linkMs.min, validRule), v.maxValue(linkMs.max, validRule)),
        linkMs.usual,
      ),
    }),
    answer: typed<LinkView>(),
  },
  'POST /v1/login/link': {
    access: 'open',
    isLogin: true,
    summary: 'Starts the session of a browser with the code of a link',
    body: v.object({ code: v.string() }),
    answer: typed<{ readonly name: string }>(),
  },
  'POST /v1/peer/login-link': {
    access: 'cluster',
    summary: 'Uses up a login link of this host, for other agents',
    body: v.object({ digest: v.string() }),
    answer: v.object({ isValid: v.boolean() }),
  },
  'POST /v1/sessions/apps': {
    ...own,
    isLogin: true,
    summary: 'The address that logs this browser in to an app',
    // The page /login/app sends its query, and shows a refusal to the visitor.
    body: v.message(
      v.object({ app: v.string(), host: v.string(), challenge: v.string(), target: v.optional(v.string(), '') }),
      'This address is incomplete. Open the app again.',
    ),
    answer: typed<{ readonly url: string }>(),
  },
  'GET /v1/app-login/finish': {
    access: 'open',
    summary: 'Exchanges a code for the session of an app, for the router',
    answer: noJson,
  },
  'POST /v1/peer/app-login': {
    access: 'cluster',
    summary: 'Uses up a code of this host for the login to an app, for other agents',
    body: v.object({ digest: v.string(), claim: v.string() }),
    /** `session` is null if the code was issued for another browser or place. */
    answer: v.object({ spent: v.nullable(v.object({ session: v.nullable(v.string()), url: v.string() })) }),
  },
} as const satisfies Contract;

type Own = typeof sessionsContract;
declare module '../../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
