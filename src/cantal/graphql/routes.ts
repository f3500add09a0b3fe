import { explorerRoutes } from '../../http/graphql/explorer.ts';
import { graphqlRoute } from '../../http/graphql/routes.ts';
import type { GraphqlService } from '../../http/graphql/service.ts';
import { graphqlStream as stream } from '../../http/graphql/stream.ts';
import type { Route, Stream } from '../../http/route.ts';
import type { World } from './resolve.ts';

const path = '/graphql';
const example = `{
  status { hostname name processes fineValues numPeers }
  metrics(condition: ["Eq", "metric", "load_avg_1min"], extract: ["HistoryByNum", 5]) {
    series { key values timestamps }
  }
}`;

function loaded(world: World) {
  return async (): Promise<GraphqlService> => (await import('./service.ts')).serviceOf(world);
}

/** GraphQL over HTTP. */
export function graphqlRoutes(world: World): readonly Route[] {
  return [graphqlRoute(path, loaded(world)), ...explorerRoutes({ path: '/graphiql', endpoint: path, query: example })];
}

/** GraphQL over WebSocket. */
export function graphqlStream(world: World): Stream {
  return stream(path, loaded(world));
}
