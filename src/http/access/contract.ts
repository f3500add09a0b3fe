import * as v from 'valibot';
import { noJson, typed } from '../declare.ts';
import type { Contract } from '../endpoint.ts';
import type { Grant, TokenRole } from './rights.ts';

export interface Caller extends Pick<Grant, 'logs' | 'sees'> {
  /** Null, like `role`: nobody is logged in, and reading is allowed without a token. */
  readonly name: string | null;
  readonly role: TokenRole | null;
  readonly scheduler_roles: Grant['schedulerRoles'];
}

export const loginContract = {
  'POST /v1/login': {
    access: 'open',
    isLogin: true,
    form: true,
    summary: 'Starts the session of a browser with a token',
    query: { token: v.optional(v.pipe(v.string(), v.description('The field of a form, in place of a body'))) },
    body: v.object({
      token: v.nullish(v.string()),
      fromAddress: v.optional(v.pipe(v.boolean(), v.description('The token was part of the address of the page'))),
    }),
    answer: typed<Caller>(),
  },
  'POST /v1/logout': {
    access: 'open',
    isLogin: true,
    summary: 'Ends the session of a browser',
    answer: typed<Record<string, never>>(),
  },
  'GET /v1/session': {
    access: 'read',
    shows: { confined: 'whole' },
    summary: 'Who sends this request, and what they may do',
    answer: typed<Caller>(),
  },
  'GET /v1/app-login/check': {
    access: 'open',
    summary: 'Whether a request may reach an app with a login, for the router',
    answer: noJson,
  },
} as const satisfies Contract;

type Own = typeof loginContract;
declare module '../endpoint.ts' {
  interface Endpoints extends Own {}
}
