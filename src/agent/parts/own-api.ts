// Calls the routes of this agent without a connection. Rights and the audit log apply as to a request of the starter.
import { errorText } from '../../base/error-text.ts';
import { version } from '../../base/version.ts';
import type { ClientReply, PostOptions } from '../../client/agent.ts';
import { missingRight } from '../../http/access/access.ts';
import { type Audit, buttonOf } from '../../http/access/audit.ts';
import { actionOf, errorOf } from '../../http/answers/answer.ts';
import { demandOf } from '../../http/answers/streams.ts';
import { withRefusalCode } from '../../http/refusal.ts';
import { type HttpReply, problem, type Route, type Stream } from '../../http/route.ts';
import { router } from '../../http/router.ts';
import { NotStarted, programOver } from '../exec/program.ts';
import type { ExecSession } from '../exec/session.ts';
import type { AgentApi } from '../operations/run.ts';
import type { Operation } from '../operations/state.ts';
import { type AppNames, guardedRoutes } from '../reading/apply.ts';

export interface OwnApiOptions {
  readonly routes: readonly Route[];
  readonly streams: readonly Stream[];
  readonly appNames: AppNames;
  readonly audit: Audit;
}

export function ownApi(
  { routes, streams, appNames, audit }: OwnApiOptions,
  { id, starter: { principal, grant } }: Pick<Operation, 'id' | 'starter'>,
): AgentApi {
  const { match } = router(
    guardedRoutes(
      routes.filter(({ access }) => access !== 'cluster'),
      appNames,
    ),
  );
  const sender = { principal, grant, remoteAddress: `operation ${id}` };

  async function handle(method: Route['method'], url: URL, body: unknown, options?: PostOptions): Promise<HttpReply> {
    const { pathname: path, searchParams: query } = url;
    const found = match(method, path);
    if (found.kind !== 'route') return problem(404, `nothing at ${path}`);
    const { route, params } = found;
    const refusal = missingRight(grant, route);
    if (refusal !== null) return problem(403, refusal);
    const idempotencyKey = options?.headers?.['idempotency-key'];
    return route.handle({ ...sender, method, path, query, params, body, accept: 'application/json', idempotencyKey });
  }

  async function ask(
    method: Route['method'],
    path: string,
    body?: unknown,
    options?: PostOptions,
  ): Promise<ClientReply> {
    const [url, startMs] = [new URL(path, 'http://localhost'), performance.now()];
    const reply = await handle(method, url, copyOf(body), options).catch((error) => problem(500, errorText(error)));
    const { status } = reply;
    if (method !== 'GET')
      audit({
        ...{ principal, address: sender.remoteAddress, method, path: url.pathname, status, ...buttonOf(body) },
        ...{ error: errorOf(reply), action: actionOf(reply), tookMs: Math.round(performance.now() - startMs) },
      });
    return { status, headers: { server: `cantal/${version}` }, value: await bodyOf(reply, path) };
  }

  return {
    get: (path) => ask('GET', path),
    post: (...words) => ask('POST', ...words),
    async exec({ container, host }, argv) {
      const stream = streams.find((each) => each.path === '/v1/exec/*');
      if (stream === undefined) throw new NotStarted('this agent runs no programs');
      const path = `/v1/exec/${container.split('/').map(encodeURIComponent).join('/')}`;
      const query = new URLSearchParams({ host, bulk: '' });
      const refusal = missingRight(grant, demandOf(stream, path, query));
      if (refusal !== null) throw new NotStarted(refusal);
      return programOver(({ opened, received, lost }) => {
        let isOpen = true;
        const close = (): void => {
          if (isOpen) queueMicrotask(() => session.leave());
          isOpen = false;
        };
        const session = stream.open(query, () => {}, {
          ...{ ...sender, path, subprotocol: null, backlog: () => 0, post: received },
          close(_code, reason) {
            lost(new Error(reason || 'the connection was lost'));
            close();
          },
        }) as ExecSession;
        queueMicrotask(opened);
        return { send: (packet) => isOpen && session.receive(packet), close };
      }, argv);
    },
  };
}

/** A kind must see what a command sees, and must not share objects with the agent. */
function copyOf(value: unknown): unknown {
  return value === undefined ? undefined : JSON.parse(JSON.stringify(value));
}

async function bodyOf(reply: HttpReply, path: string): Promise<unknown> {
  if ('json' in reply) return copyOf(withRefusalCode(reply.status, reply.json)) ?? null;
  if ('text' in reply)
    return reply.contentType.startsWith('application/json') ? JSON.parse(`${reply.text}`) : `${reply.text}`;
  if ('file' in reply) await reply.file.close();
  throw new Error(`an operation cannot read the answer of ${path}`);
}
