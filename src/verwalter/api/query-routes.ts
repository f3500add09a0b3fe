import { route } from '../../http/implement.ts';
import { json, problem, type Route } from '../../http/route.ts';
import type { Verwalter } from '../verwalter.ts';
import { verwalterContract as contract } from './contract.ts';

/** Routes that scheduler/v1/query.lua answers. */
export function queryRoutes(verwalter: Pick<Verwalter, 'rolesData' | 'query'>): readonly Route[] {
  const failed = (error: Error) => problem(500, error.message);
  return [
    route(contract, 'GET /v1/roles_data', () => verwalter.rolesData().then((data) => json(data), failed)),
    route(contract, 'POST /v1/query/*path', ({ params, body }) =>
      verwalter
        .query(`/${params.path}`, body ?? null)
        .then(
          (answer) =>
            answer === null ? problem(404, 'scheduler/v1/query.lua has no function query') : json(answer.value),
          failed,
        ),
    ),
  ];
}
