// The endpoints for scripts. They act through the other routes of this agent, with the rights of their sender.
import { createHash, randomUUID } from 'node:crypto';
import { errorText } from '../../base/error-text.ts';
import { pathOf } from '../../http/endpoint.ts';
import { route } from '../../http/implement.ts';
import {
  type HttpRequest,
  type JsonReply,
  json,
  problem,
  type Refusal,
  RequestFailure,
  type Route,
} from '../../http/route.ts';
import { idempotency } from '../../verwalter/actions/idempotency.ts';
import { requireDeployer } from '../apps/for-deployers.ts';
import type { AgentApi } from '../operations/run.ts';
import { senderOf } from '../operations/sender.ts';
import type { Starter } from '../operations/state.ts';
import { type Accepted, appApiContract as contract } from './contract.ts';
import { type Change, changeIn, resultIdOf } from './result-id.ts';
import type { ApiSession } from './session.ts';

type Answer = JsonReply<Accepted> | JsonReply<Refusal>;

interface Asked {
  readonly raw: HttpRequest;
  readonly params: { readonly app: string };
  readonly body?: { readonly yes: boolean } | undefined;
}

// The library of deployments is large, so an agent loads it at its first use.
const changes = () => import('./changes.ts');
const secrets = () => import('./secrets.ts');

export function appApiRoutes(hostname: string, apiFor: (starter: Starter) => AgentApi): readonly Route[] {
  const keys = idempotency<Answer>({
    nowMs: Date.now,
    isVain: ({ status }) => status >= 400,
    bytesOf: (reply) => JSON.stringify(reply).length,
  });

  async function inSession<T>({ raw, params: { app }, body }: Asked, work: (session: ApiSession) => Promise<T>) {
    const { sessionFor, asRefusal } = await import('./session.ts');
    const caller = { api: apiFor(senderOf(raw)), user: raw.principal, hostname, app, yes: body?.yes === true };
    return work(sessionFor(caller)).catch((error: unknown) => Promise.reject(asRefusal(error)));
  }

  async function accept(request: Asked, start: (session: ApiSession) => Promise<Change>): Promise<Answer> {
    const { raw, params } = request;
    requireDeployer(raw.grant, params.app);
    const begin = (): Promise<Answer> =>
      inSession(request, async (session) => {
        const id = resultIdOf(await start(session));
        const result = pathOf('GET /v1/apps/:app/results/:id', { params: { app: params.app, id } });
        return { ...json({ result, warnings: session.warnings }, 202), headers: { location: result } };
      });
    if (raw.idempotencyKey === undefined) return begin();
    if (!/^[!-~]{1,255}$/.test(raw.idempotencyKey))
      return problem(400, 'Idempotency-Key: 1 to 255 visible ASCII characters');
    // Only a digest is kept, because the body may have a secret.
    const attempt = keys.once(
      `${raw.principal}\n${raw.idempotencyKey}`,
      digestOf(raw.method, raw.path, raw.body),
      () => {
        const final = begin().catch((error: unknown) =>
          error instanceof RequestFailure ? error.reply : problem(500, errorText(error)),
        );
        return { registered: final, final };
      },
    );
    if (attempt === 'other') return problem(422, 'this Idempotency-Key belongs to another request', 'used-key');
    return attempt.final;
  }

  return [
    route(contract, 'POST /v1/apps/:app/deploy', (request) =>
      accept(request, async (session) =>
        (await import('./deploy.ts')).deployImage(session, request.body.image, request.body.settings),
      ),
    ),
    route(contract, 'PUT /v1/apps/:app/secrets/:name', (request) =>
      accept(request, async (session) =>
        (await secrets()).changeSecret(session, request.params.name, request.body.value),
      ),
    ),
    route(contract, 'DELETE /v1/apps/:app/secrets/:name', (request) =>
      accept(request, async (session) => (await secrets()).changeSecret(session, request.params.name, null)),
    ),
    route(contract, 'PUT /v1/apps/:app/processes/:name/scale', (request) =>
      accept(request, async (session) => (await changes()).scale(session, request.params.name, request.body.instances)),
    ),
    route(contract, 'POST /v1/apps/:app/restart', (request) =>
      accept(request, async (session) => (await changes()).restart(session, request.body.process)),
    ),
    route(contract, 'POST /v1/apps/:app/rollback', (request) =>
      accept(request, async (session) => (await changes()).rollBack(session, request.body.to)),
    ),
    route(contract, 'POST /v1/apps/:app/jobs/:name/runs', (request) => {
      const { principal, params, idempotencyKey = randomUUID() } = request;
      const token = digestOf(principal, params.name, idempotencyKey).slice(0, 16);
      return accept(request, async (session) => (await changes()).runJob(session, params.name, token));
    }),
    route(contract, 'GET /v1/apps/:app/results/:id', async (request) => {
      const { grant, params, query } = request;
      requireDeployer(grant, params.app);
      const change = changeIn(params.id);
      if (change === undefined) return problem(404, 'there is no such result');
      const { awaitResult } = await import('./results.ts');
      return json(await inSession(request, (session) => awaitResult(session, change, query.wait * 1000)));
    }),
  ];
}

function digestOf(...values: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(values)).digest('hex');
}
