import { route } from '../implement.ts';
import { json, problem, type Route } from '../route.ts';
import { type AccessControl, retryAfter } from './access.ts';
import { type Caller, loginContract as contract } from './contract.ts';
import type { Grant } from './rights.ts';
import { setCookie } from './session.ts';

/** How browsers log in and out. These routes run where the sockets are, because access control is there. */
export function sessionRoutes(access: AccessControl): readonly Route[] {
  return [
    route(contract, 'POST /v1/login', ({ body, query, browser = noBrowser }) => {
      const secret = (body.token ?? query.token ?? '').trim();
      if (secret === '') return problem(400, 'give the token: {"token": SECRET}');
      // Any page could lead a browser to such an address, and so replace its session.
      if (browser.isPublished && body.fromAddress === true)
        return problem(403, 'this address accepts no token as part of a link; use: stellwerk ui link');
      const login = access.logIn(secret, browser, Date.now());
      if (login.kind === 'refused') {
        return { ...problem(login.status, login.error), headers: retryAfter(login) };
      }
      const { name } = login.token;
      const cookie = { 'set-cookie': setCookie(browser, login.text) };
      return { ...json(person(name, login.token)), principal: name, headers: cookie };
    }),
    route(contract, 'POST /v1/logout', ({ browser = noBrowser }) => {
      const name = access.logOut(browser, Date.now());
      const cookie = { 'set-cookie': setCookie(browser, null) };
      return { ...json({}), ...(name === null ? {} : { principal: name }), headers: cookie };
    }),
    route(contract, 'GET /v1/session', ({ principal, grant }) =>
      json(person(grant === undefined ? null : principal, grant)),
    ),
  ];
}

const noBrowser = { host: '', cookie: '', remoteAddress: '', isPublished: false } as const;

function person(name: string | null, grant: Grant | undefined): Caller {
  const { role = null, schedulerRoles = null, logs, sees } = grant ?? {};
  return { name, role, scheduler_roles: schedulerRoles, ...(logs && { logs }), ...(sees && { sees }) };
}
