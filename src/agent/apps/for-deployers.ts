import { refusalFor } from '../../http/access/rights.ts';
import { failable, type HttpRequest, json, problem } from '../../http/route.ts';

/** The part of a GET route that answers with JSON, but only to those who may act on the app `:app`. */
export function forDeployers(handle: (request: HttpRequest) => Promise<unknown>) {
  return {
    method: 'GET',
    access: 'act',
    byRole: true,
    handle: failable(async (request) => {
      const refusal = refusalFor(request.grant, request.params.app);
      return refusal === null ? json(await handle(request)) : problem(403, refusal);
    }),
  } as const;
}
