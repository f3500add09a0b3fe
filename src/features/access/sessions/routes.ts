// Lists and ends sessions.
import { isDeepStrictEqual } from 'node:util';
import { isObject } from '../../../base/json.ts';
import type { Audit } from '../../../http/access/audit.ts';
import { startOf } from '../../../http/access/session.ts';
import { grantOf, type KeptToken } from '../../../http/access/token.ts';
import { errorOf } from '../../../http/answers/answer.ts';
import { type RequestTo, route } from '../../../http/implement.ts';
import { type HttpRequest, json, RequestFailure, type Route } from '../../../http/route.ts';
import type { EndedView, SessionView } from './api.ts';
import { sessionsContract as contract } from './contract.ts';
import { endingOf } from './ledger.ts';
import type { Entry } from './records.ts';
import type { SessionStore } from './store.ts';

export interface SessionRoutesOptions {
  readonly store: SessionStore;
  readonly tokens: () => readonly KeptToken[];
  /** The sessions that this host would accept. */
  readonly validOf: (name: string) => readonly Entry[];
  readonly audit: Audit;
  readonly nowMs: () => number;
}

export type SessionRequest<N extends keyof typeof contract> = RequestTo<typeof contract, N>;
export type Sender = Pick<HttpRequest, 'principal' | 'grant' | 'session'>;

/** The sender, or the person whom an administrator has named. */
export function subjectOf(
  { principal, grant }: Sender,
  named: string | null | undefined,
  tokens: readonly KeptToken[],
): string {
  if (grant === undefined) throw new RequestFailure(401, 'this needs the token');
  const name = named ?? principal;
  if (name !== principal && grant.role !== 'admin')
    throw new RequestFailure(403, 'only an administrator may see or end the sessions of another person');
  // The members of groups have their addresses as names, in lower case.
  const token =
    tokens.find((each) => each.name === name) ??
    tokens.find((each) => each.sessionMs !== undefined && each.name === name.toLowerCase());
  if (token === undefined) throw new RequestFailure(404, `nobody has the name ${name}; see: stellwerk users`);
  // A token in the file of a host may have the name of a person, who comes first in the list.
  if (grant.role !== 'admin' && !isDeepStrictEqual(grant, grantOf(token)))
    throw new RequestFailure(409, `another token with other rights has the name ${name} too; ask an administrator`);
  return token.name;
}

/** For a change that even a viewer may make. The server audits no route that needs only the right to read. */
export function audited(audit: Audit, change: Route): Route {
  return {
    ...change,
    async handle(request) {
      const { principal, remoteAddress: address, method, path, body } = request;
      const [fields, startMs] = [isObject(body) ? body : {}, performance.now()];
      const reply = await change.handle(request);
      const outcome = { status: reply.status, error: errorOf(reply), tookMs: Math.round(performance.now() - startMs) };
      const key = ['name', 'app'].find((each) => typeof fields[each] === 'string');
      const subject = key && { command: `${key}=${String(fields[key]).slice(0, 64)}` };
      audit({ principal, address, method, path, action: null, ...outcome, ...subject });
      return reply;
    },
  };
}

function idOf({ sinceMs }: Entry): string {
  return sinceMs.toString(36);
}

export function sessionListRoutes({ store, tokens, validOf, audit, nowMs }: SessionRoutesOptions): readonly Route[] {
  function list(request: SessionRequest<'GET /v1/sessions'>): readonly SessionView[] {
    const { query, grant, principal, session } = request;
    const subject = subjectOf(request, query.name, tokens());
    return (query.all && grant?.role === 'admin' ? store.names() : [subject]).flatMap((name) =>
      validOf(name).map((entry) => {
        const { tag: _, ...shown } = entry;
        return { name, id: idOf(entry), ...shown, isCurrent: name === principal && entry.sinceMs === session };
      }),
    );
  }

  async function end(request: SessionRequest<'POST /v1/sessions/end'>): Promise<EndedView> {
    const { name: named, id } = request.body;
    // The list of an administrator has the sessions of everybody.
    const owners =
      request.grant?.role === 'admin'
        ? store.names().filter((each) => validOf(each).some((entry) => idOf(entry) === id))
        : [];
    const name = subjectOf(request, named ?? (owners.length === 1 ? owners[0] : null), tokens());
    const ledger = store.of(name);
    const entry = ledger.open.find((each) => idOf(each) === id);
    if (id !== undefined && entry === undefined)
      throw new RequestFailure(404, `${name} has no session ${id}; see: stellwerk users sessions`);
    const count = entry === undefined ? validOf(name).length : 1;
    const endedUpTo = Math.max(startOf(ledger, nowMs()), ...ledger.open.map(({ sinceMs }) => sinceMs));
    const untold = await store.store(name, entry === undefined ? { endedUpTo } : endingOf(entry));
    return { name, count, untold };
  }

  return [
    route(contract, 'GET /v1/sessions', (request) => json({ sessions: list(request) })),
    audited(
      audit,
      route(contract, 'POST /v1/sessions/end', async (request) => json(await end(request))),
    ),
  ];
}
