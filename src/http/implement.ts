// Joins the declaration of an endpoint with its handler.
import * as v from 'valibot';
import { BadInput, type Parsed, parse } from '../base/schema.ts';
import { type AnswerOf, type Endpoint, type ParamNames, splitName, type ValuesOf } from './endpoint.ts';
import { type HttpReply, type HttpRequest, problem, type Reply, RequestFailure, type Route } from './route.ts';

/** A copy of a route keeps a symbol, and a message to another thread omits it. Such a message cannot hold schemas. */
const declaration: unique symbol = Symbol('declaration');
type DeclaredRoute = Route & { readonly [declaration]: Endpoint };

type Declared<E, Part extends string> = E extends { readonly [K in Part]: infer S } ? S : Record<never, never>;

/** A request whose parts have passed the schemas of their endpoint. */
export type RequestTo<C, N extends keyof C> = Omit<HttpRequest, 'params' | 'query' | 'body'> & {
  readonly params: Omit<{ readonly [K in ParamNames<N>]: string }, keyof Declared<C[N], 'params'>> &
    ValuesOf<Declared<C[N], 'params'>>;
  readonly query: ValuesOf<Declared<C[N], 'query'>>;
  readonly body: C[N] extends { readonly body: infer S extends v.GenericSchema } ? Parsed<S> : undefined;
  /** As it was received, for a handler that passes it on. */
  readonly raw: HttpRequest;
};

export type ReplyOf<C, N extends keyof C> = Reply<AnswerOf<C[N]>>;

/** A request that does not match the declaration gets the status 400. The handler may throw a `RequestFailure`. */
export function route<C extends Readonly<Record<N, Endpoint>>, N extends keyof C & string>(
  contract: C,
  name: N,
  handle: (request: RequestTo<C, N>) => NoInfer<ReplyOf<C, N> | Promise<ReplyOf<C, N>>>,
): Route {
  const { params, query, body, answer: _answer, ...traits }: Endpoint = contract[name];
  const parsed = (raw: HttpRequest): unknown => ({
    ...raw,
    params: params === undefined ? raw.params : { ...raw.params, ...parse(v.object(params), raw.params) },
    query: query === undefined ? {} : parse(v.object(query), textsOf(query, raw.query)),
    body: body === undefined ? undefined : parseBody(body, raw.body),
    raw,
  });
  const declared: DeclaredRoute = {
    ...traits,
    ...splitName(name),
    [declaration]: contract[name],
    handle(raw) {
      let request: RequestTo<C, N>;
      try {
        request = parsed(raw) as RequestTo<C, N>;
      } catch (error) {
        if (error instanceof BadInput) return problem(400, error.message);
        throw error;
      }
      try {
        // Most answers need no promise, which would delay them by a turn of the loop.
        const reply: HttpReply | Promise<HttpReply> = handle(request);
        return reply instanceof Promise ? reply.catch(replyOfFailure) : reply;
      } catch (error) {
        return replyOfFailure(error);
      }
    },
  };
  return declared;
}

export function endpointOf(of: Route): Endpoint | undefined {
  return (of as Partial<DeclaredRoute>)[declaration];
}

function replyOfFailure(error: unknown): HttpReply {
  if (error instanceof RequestFailure) return error.reply;
  throw error;
}

function textsOf(schemas: NonNullable<Endpoint['query']>, query: URLSearchParams): object {
  return Object.fromEntries(
    Object.entries(schemas).map(([name, schema]) => [
      name,
      'isRepeated' in schema ? query.getAll(name) : (query.get(name) ?? undefined),
    ]),
  );
}

/** A request without a body has no fields. valibot would also take a list for an object without fields. */
function parseBody(schema: v.GenericSchema, body: unknown): unknown {
  if (!schema.expects.includes('Object')) return parse(schema, body);
  if (schema.expects === 'Object' && Array.isArray(body)) throw new BadInput('the body must be an object');
  return parse(schema, body ?? {});
}
