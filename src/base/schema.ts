// Schemas for what another process has sent or a disk has kept. They are valibot's, with our messages.
import * as v from 'valibot';
import { isObject, type Json, type JsonObject } from './json.ts';

export type Schema<T = unknown> = v.GenericSchema<unknown, T>;

type Atom = string | number | boolean | null | undefined | Uint8Array;
export type Frozen<T> = unknown extends T ? T : T extends Atom ? T : { readonly [K in keyof T]: FrozenJson<T[K]> };
/** `Json` is read-only already, and mapping it would never end. */
type FrozenJson<T> = [Json] extends [T] ? T : Frozen<T>;

/** The type of what a schema returns. */
export type Parsed<S extends v.GenericSchema> = Frozen<v.InferOutput<S>>;

/** A value that does not match its schema. The message names the field, but never its value, which may be a secret. */
export class BadInput extends Error {
  readonly code = 'invalid';
}

const config: v.Config<v.GenericIssue> = { abortEarly: true, message: expectation };

function expectation({ kind, type, expected, input }: v.GenericIssue): string {
  if (kind === 'schema' && input === undefined) return 'is missing';
  if (type === 'strict_object' && expected === 'never') return 'is not a known field';
  if (type === 'regex') return `expected a text that matches ${expected}`;
  if (type.endsWith('_length') || type === 'non_empty') return `expected a length ${expected}`;
  return `expected ${expected ?? type.replaceAll('_', ' ')}`;
}

/** Of the alternatives of a union, the one that has matched the longest path is probably the intended one. */
function describe(issue: v.GenericIssue, above: readonly unknown[] = []): string {
  const path = [...above, ...(issue.path ?? []).map(({ key }) => key)];
  const [closest] = (issue.issues ?? []).toSorted((a, b) => (b.path?.length ?? 0) - (a.path?.length ?? 0));
  if (closest?.path !== undefined) return describe(closest, path);
  return path.length === 0
    ? issue.message
    : `${path.map((key) => String(key).slice(0, 64)).join('.')}: ${issue.message}`;
}

/** Throws `BadInput`. Fields that the schema does not name are left out of the result. */
export function parse<S extends v.GenericSchema>(schema: S, value: unknown): Parsed<S> {
  const result = v.safeParse(schema, value, config);
  if (!result.success) throw new BadInput(describe(result.issues[0]));
  return result.output as Parsed<S>;
}

/** For a value that the caller can do without. Undefined: it does not match. */
export function tryParse<S extends v.GenericSchema>(schema: S, value: unknown): Parsed<S> | undefined {
  const result = v.safeParse(schema, value, config);
  return result.success ? (result.output as Parsed<S>) : undefined;
}

export function whole(min = 0, max = Number.MAX_SAFE_INTEGER): v.GenericSchema<number> {
  const message = `expected a whole number from ${min}${max === Number.MAX_SAFE_INTEGER ? '' : ` to ${max}`}`;
  return v.pipe(v.number(message), v.integer(message), v.minValue(min, message), v.maxValue(max, message));
}

/** `what` completes "expected". */
export function text(pattern: RegExp, what?: string): v.GenericSchema<string> {
  const message = what && `expected ${what}`;
  return v.pipe(v.string(message), v.regex(pattern, message));
}

/** Parsers of JSON and CBOR return nothing else, so the value needs no walk. */
export const anyJson: v.GenericSchema<Json> = v.custom<Json>((value) => value !== undefined, 'is missing');

/** Keeps the object as it is, with all its fields. */
export const anyObject: v.GenericSchema<JsonObject> = describedAs(
  v.custom<JsonObject>(isObject, 'expected an object'),
  v.looseObject({}),
);

/**
 * An object whose keys are data. valibot's `record` accepts lists, and silently drops the keys `constructor` and
 * `prototype`, which are valid names of apps and secrets.
 */
export function table<S extends v.GenericSchema>(
  key: v.GenericSchema<string>,
  value: S,
): v.GenericSchema<Record<string, v.InferInput<S>>, Record<string, v.InferOutput<S>>> {
  const parsing = v.pipe(
    v.custom<Record<string, v.InferInput<S>>>(isObject, 'expected an object'),
    v.transform((object) => new Map(Object.entries(object))),
    v.map(key, value),
    v.transform((map): Record<string, v.InferOutput<S>> => Object.fromEntries(map)),
  );
  return describedAs(parsing, v.record(key, value));
}

/** Gives a schema with own code an equivalent that JSON Schema can express. Only the description of the API uses it. */
export function describedAs<I, O>(schema: v.GenericSchema<I, O>, described: v.GenericSchema): v.GenericSchema<I, O> {
  // The converter would take a pipe apart, and never see the whole.
  const { pipe: _steps, ...whole } = schema as typeof schema & { readonly pipe?: unknown };
  return Object.assign(whole, { described });
}

type Complete<T> = unknown extends T
  ? T
  : [Json] extends [T]
    ? Json
    : T extends Atom
      ? Exclude<T, undefined>
      : { readonly [K in keyof T]-?: Complete<T[K]> };
type Defined<T> = unknown extends T
  ? T
  : [Json] extends [T]
    ? Json
    : T extends Atom
      ? T
      : { readonly [K in keyof T]: Defined<Exclude<T[K], undefined>> };
type Same<A, B> = [A] extends [B] ? ([B] extends [A] ? true : false) : false;

/**
 * The schema of a type that is declared elsewhere: `schemaOf<Lease>()(v.object({ … }))`. It compiles only if both have
 * the same fields and values, because a narrower schema would refuse valid data, or drop an optional field.
 */
export function schemaOf<T>(): <S extends v.GenericSchema>(
  schema: S &
    ([Same<Defined<T>, Defined<v.InferOutput<S>>>, Same<Complete<T>, Complete<v.InferOutput<S>>>] extends [true, true]
      ? unknown
      : { readonly 'differs from its type': never }),
) => v.GenericSchema<T> {
  return (schema) => schema as v.GenericSchema<T>;
}
