import { loginContract } from '../access/contract.ts';
import { indexContract } from '../contract.ts';
import type { Endpoint } from '../endpoint.ts';
import { endpointOf, route } from '../implement.ts';
import { json, type Route } from '../route.ts';
import { openApiContract } from './contract.ts';

/** Describes `routes`, and the endpoints that the server adds to them. */
export function openApiRoute(routes: readonly Route[]): Route {
  return route(openApiContract, 'GET /v1/openapi.json', async () => {
    const endpoints = new Map<string, Endpoint>(
      Object.entries({ ...openApiContract, ...indexContract, ...loginContract }),
    );
    for (const each of routes) {
      const endpoint = endpointOf(each);
      if (endpoint !== undefined) endpoints.set(`${each.method} ${each.path}`, endpoint);
    }
    return json((await import('./document.ts')).openApiDocument(endpoints));
  });
}
