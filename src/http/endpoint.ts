// The declaration of an endpoint, and what its clients derive from it. Clients import only the types of contracts, so
// neither the web UI nor a command loads their schemas.
import type * as v from 'valibot';
import type { Frozen, Parsed } from '../base/schema.ts';
import type { Access } from './access/access.ts';
import type { Disclosure, Method, RouteTraits } from './route.ts';

type Schemas = Readonly<Record<string, v.GenericSchema>>;

/** Accepts any value. */
export type Typed<T> = v.GenericSchema<T> & { readonly type: 'any' };

export type Endpoint = RouteTraits & {
  /** For segments of the path that cannot be any text. */
  readonly params?: Schemas;
  /** Each schema gets the text of its parameter, or all its texts if it is `repeated`. Others are ignored. */
  readonly query?: Schemas;
  readonly body?: v.GenericSchema;
  /** Of a status below 300. */
  readonly answer: v.GenericSchema;
  /** It belongs to the API for scripts, in which a change takes an `Idempotency-Key` and gets the status 202. */
  readonly forScripts?: true;
} & (
    | { readonly access: 'read'; readonly shows: Disclosure }
    | { readonly access: Exclude<Access, 'read'>; readonly shows?: never }
  );

/** Endpoints by their names, such as "GET /v1/apps/:app". */
export type Contract = { readonly [name: `${Method} /${string}`]: Endpoint };

/** Each file contract.ts adds its endpoints to this interface. */
// biome-ignore lint/suspicious/noEmptyInterface: only an interface can be extended from other modules
export interface Endpoints {}

export type EndpointName = keyof Endpoints;
export type GetName = Extract<EndpointName, `GET ${string}`>;
export type PostName = Extract<EndpointName, `POST ${string}`>;

type NameIn<Segment> = Segment extends `${':' | '*'}${infer Name}` ? Name : never;
export type ParamNames<Path> = Path extends `${infer Head}/${infer Rest}`
  ? NameIn<Head> | ParamNames<Rest>
  : NameIn<Path>;

export type ValuesOf<S> = { readonly [K in keyof S]: S[K] extends v.GenericSchema ? Parsed<S[K]> : never };
export type AnswerOf<E> = E extends { readonly answer: Typed<infer A> }
  ? A
  : E extends { readonly answer: infer S extends v.GenericSchema }
    ? Parsed<S>
    : never;

type OptionalIn<S> = {
  [K in keyof S]: S[K] extends v.GenericSchema ? (undefined extends v.InferInput<S[K]> ? K : never) : never;
}[keyof S];
type QueryOf<S> = Omit<ValuesOf<S>, OptionalIn<S>> & { readonly [K in OptionalIn<S>]?: ValuesOf<S>[K] | undefined };
type Field<Key extends string, T> =
  Record<never, never> extends T ? { readonly [K in Key]?: T } : { readonly [K in Key]: T };

/** What a client gives to name the target of a request. */
export type TargetOf<Name, E> = ([ParamNames<Name>] extends [never]
  ? { readonly params?: never }
  : { readonly params: { readonly [K in ParamNames<Name>]: string | number } }) &
  (E extends { readonly query: infer S } ? Field<'query', QueryOf<S>> : { readonly query?: never });

export type InputOf<Name, E> = TargetOf<Name, E> &
  (E extends { readonly body: infer S extends v.GenericSchema }
    ? Field<'body', Frozen<v.InferInput<S>>>
    : { readonly body?: never });

export type Target<N extends EndpointName> = TargetOf<N, Endpoints[N]>;
export type Input<N extends EndpointName> = InputOf<N, Endpoints[N]>;
export type BodyOf<N extends EndpointName> = NonNullable<Input<N>['body']>;
export type Answer<N extends EndpointName> = AnswerOf<Endpoints[N]>;

/** As the last parameter of a function: it can be left out if it has no required field. */
export type Omissible<T> = Record<never, never> extends T ? [input?: T] : [input: T];

/** What the types above amount to at run time. */
export interface AnyInput {
  readonly params?: Readonly<Record<string, string | number>>;
  readonly query?: Readonly<Record<string, unknown>>;
  readonly body?: unknown;
}

export function splitName(name: string): { readonly method: Method; readonly path: string } {
  const [method, path = ''] = name.split(' ');
  return { method: method as Method, path };
}

/** The path and the query of a request. `true` gives a parameter without a value, and a list repeats it. */
export function targetText(name: string, { params = {}, query = {} }: AnyInput): string {
  const path = splitName(name).path.replace(/([:*])(\w+)/g, (_, sign: string, key: string) => {
    const value = String(params[key]);
    return (sign === '*' ? value.split('/') : [value]).map(encodeSegment).join('/');
  });
  const pairs = Object.entries(query).flatMap(([key, given]) =>
    [given]
      .flat()
      .filter((value) => value !== undefined && value !== false)
      .map((value) => (value === true ? key : `${key}=${encodeURIComponent(String(value))}`)),
  );
  return pairs.length === 0 ? path : `${path}?${pairs.join('&')}`;
}

/** The audit log shows the path, and the names of containers have an "@", which a path allows. */
function encodeSegment(segment: string): string {
  return encodeURIComponent(segment).replaceAll('%40', '@');
}

export function pathOf<N extends EndpointName>(name: N, ...[target]: Omissible<Target<N>>): string {
  return targetText(name, (target ?? {}) as AnyInput);
}
