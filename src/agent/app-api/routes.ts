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
import { idempotency, keyProblem } from '../../verwalter/actions/idempotency.ts';
import { requireDeployer } from '../apps/for-deployers.ts';
import type { AgentApi } from '../operations/run.ts';
import { senderOf } from '../operations/sender.ts';
import type { Starter } from '../operations/state.ts';
import { type Accepted, appApiContract as contract } from './contract.ts';
import { type Change, changeIn, resultIdOf } from './result-id.ts';
import type { ApiSession } from './session.ts';

type Answer = JsonReply<Accepted> | JsonReply<Refusal>;

interface Outcome {
  readonly answer: Answer;
  /** A repetition with the same key gets this answer, and does nothing. */
  readonly isFinal: boolean;
}

interface Asked {
  readonly raw: HttpRequest;
  readonly params: { readonly app: string };
  readonly body?: { readonly yes: boolean } | undefined;
}

// The library of deployments is large, so an agent loads it at its first use.
const changes = () => import('./changes.ts');
const secrets = () => import('./secrets.ts');

export function appApiRoutes(hostname: string, apiFor: (starter: Starter) => AgentApi): readonly Route[] {
  const keys = idempotency<Outcome>({
    nowMs: Date.now,
    isVain: ({ isFinal }) => !isFinal,
    bytesOf: ({ answer }) => JSON.stringify(answer).length,
  });

  async function inSession<T>({ raw, params: { app }, body }: Asked, work: (session: ApiSession) => Promise<T>) {
    const { sessionFor, asRefusal } = await import('./session.ts');
    const caller = { api: apiFor(senderOf(raw)), user: raw.principal, hostname, app, yes: body?.yes === true };
    return work(sessionFor(caller)).catch((error: unknown) => Promise.reject(asRefusal(error)));
  }

  /** `actsOnce`: the scheduler recognises a repetition, so even an uncertain attempt may be repeated. */
  async function accept(
    request: Asked,
    start: (session: ApiSession) => Promise<Change>,
    actsOnce = false,
  ): Promise<Answer> {
    const { raw, params } = request;
    requireDeployer(raw.grant, params.app);
    const begin = (): Promise<Answer> =>
      inSession(request, async (session) => {
        const id = resultIdOf(await start(session));
        const result = pathOf('GET /v1/apps/:app/results/:id', { params: { app: params.app, id } });
        return { ...json({ result, warnings: session.warnings }, 202), headers: { location: result } };
      });
    if (raw.idempotencyKey === undefined) return begin();
    const badKey = keyProblem(raw.idempotencyKey);
    if (badKey !== null) return problem(400, badKey);
    // Only a digest is kept, because the body may have a secret.
    const attempt = keys.once(
      `${raw.principal}\n${raw.idempotencyKey}`,
      digestOf(raw.method, raw.path, raw.body),
      () => {
        const final = begin()
          .catch((error: unknown) => (error instanceof RequestFailure ? error.reply : problem(500, errorText(error))))
          .then((answer) => ({ answer, isFinal: answer.status < 400 || (isUncertain(answer) && !actsOnce) }));
        return { registered: final, final };
      },
    );
    if (attempt === 'other') return problem(422, 'this Idempotency-Key belongs to another request', 'used-key');
    return (await attempt.final).answer;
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
      return accept(request, async (session) => (await changes()).runJob(session, params.name, token), true);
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

/** The change may have been made. A second attempt would see another state, in which a rollback has another target. */
function isUncertain({ status, json }: Answer): boolean {
  return status === 500 || ('code' in json && json.code === 'timeout');
}

function digestOf(...values: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(values)).digest('hex');
}
