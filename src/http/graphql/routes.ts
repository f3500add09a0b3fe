import { type ReplyOf, route } from '../implement.ts';
import { type HttpRequest, json, type Route } from '../route.ts';
import { graphqlContract as contract } from './contract.ts';
import { askedOf } from './messages.ts';
import type { GraphqlService } from './service.ts';

/**
 * GraphQL over HTTP: {"query", "operationName"?, "variables"?} → {"data", "errors"?}. An operation that cannot be
 * executed gives status 400.
 */
export function graphqlRoute(path: '/graphql' | '/v1/graphql', load: () => Promise<GraphqlService>): Route {
  return route(contract, `POST ${path}`, ({ raw }) => reply(load, raw));
}

async function reply(
  load: () => Promise<GraphqlService>,
  { body, remoteAddress, grant }: HttpRequest,
): Promise<ReplyOf<typeof contract, 'POST /graphql'>> {
  const fatal = (message: string) => json({ errors: [{ message }] }, 400);
  // Loaded on demand, because it is half a megabyte of code that most agents never need.
  const [{ prepare }, service] = await Promise.all([import('./operation.ts'), load()]);
  const asked = askedOf(body);
  if (typeof asked === 'string') return fatal(asked);
  const turn = service.begin(remoteAddress);
  if ('reply' in turn) return turn.reply;
  try {
    const prepared = prepare(service, asked);
    if (prepared.kind === 'bad') return json({ errors: prepared.errors }, 400);
    if (prepared.type === 'subscription') return fatal('a subscription needs a WebSocket: connect to this same path');
    const result = await prepared.run({ ...turn.context, grant });
    // The variables were invalid, so nothing was executed.
    return json(result, result.data === undefined ? 400 : 200);
  } finally {
    turn.end();
  }
}
